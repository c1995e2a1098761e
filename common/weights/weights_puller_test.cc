#include "common/weights/weights_puller.h"

#include <gtest/gtest.h>
#include <malloc.h>
#include <sys/resource.h>

#include <deque>
#include <fstream>
#include <mutex>
#include <set>
#include <thread>

#include "common/net/testing_stranger.h"
#include "common/runtime/files.h"
#include "common/weights/testing_learner.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;
using namespace std::chrono_literals;

constexpr Duration kPatience = 60s;

class Puller : public ::testing::Test {
 protected:
  void SetUp() override { folder_ = std::move(*TempDirectory::Make("puller-test")); }
  WeightsPuller::Options Options() {
    return {.directory = folder_.path() / "weights",
            .window = 16,
            .repeat = 200ms,
            .silence = kPatience};
  }
  std::function<void(PullEvent)> Tell() {
    return [this](PullEvent event) {
      std::lock_guard lock(mutex_);
      if (std::holds_alternative<WeightsComing>(event))
        ++coming_;
      else
        events_.push_back(std::move(event));
    };
  }
  size_t Events() {
    std::lock_guard lock(mutex_);
    return events_.size();
  }
  size_t Files(const std::string& run) {
    const fs::directory_iterator folder(folder_.path() / "weights" / run);
    return static_cast<size_t>(std::distance(begin(folder), end(folder)));
  }
  template <typename Event>
  Event Last() {
    std::lock_guard lock(mutex_);
    return std::get<Event>(events_.back());
  }

  TempDirectory folder_;
  std::atomic<int> coming_ = 0;
  std::mutex mutex_;
  std::vector<PullEvent> events_;
};

// A live learner must answer within the timeout that gives up on a dead one.
using TimedPuller = Puller;

TEST_F(Puller, FetchesAnOddSizeAndKeepsTheNewestTwo) {
  FakeLearner learner(folder_.path(), 100'001);
  auto options = Options();
  options.repeat = kPatience;  // a slow machine is not asked twice
  WeightsPuller puller(options, Tell());
  for (uint64_t step = 1; step <= 4; ++step) {
    learner.weights[step] ^= 1;
    puller.Pull({learner.Announce(step)});
    learner.Serve([&] { return Events() == step; });
    auto pulled = Last<WeightsPulled>();
    EXPECT_EQ(pulled.version.step, step);
    EXPECT_EQ(*ReadFile(pulled.path), learner.weights);
  }
  EXPECT_EQ(learner.served, 4 * 25);
  EXPECT_EQ(Files("run-3"), 2u);
}

TEST_F(Puller, WritesOverASpareFileOfAnySizeButNeverOverTheNewestWeights) {
  FakeLearner learner(folder_.path(), 50'000);
  WeightsPuller puller(Options(), Tell());
  const auto pull = [&](const std::string& weights, const std::string& spare) {
    const size_t step = Events() + 1;
    learner.weights = weights;
    puller.Pull({learner.Announce(step), spare});
    learner.Serve([&] { return Events() == step; });
    EXPECT_EQ(*ReadFile(Last<WeightsPulled>().path), weights);
    return Last<WeightsPulled>().path;
  };
  const std::string first = pull(std::string(9'000, 'a'), ""), second = pull("b", "");
  std::ifstream same_file(first);
  const std::string third = pull("c", first);
  EXPECT_EQ(same_file.get(), 'c');
  const std::string linked = pull("c", second);
  pull("d", third);
  EXPECT_EQ(*ReadFile(linked), "c");
  pull(std::string(9'000, 'e'), linked);
  pull("f", first);  // which is long gone
  EXPECT_EQ(Files("run-3"), 2u);
}

TEST_F(TimedPuller, SaysThatWeightsAreComingOnlyWhenChunksCome) {
  FakeLearner learner(folder_.path(), 50'000);
  auto options = Options();
  options.report = {};
  options.silence = 2s;
  WeightsPuller puller(options, Tell());
  puller.Pull({learner.Announce(1)});
  learner.Serve([&] { return Events() == 1; },
                [](Chunk& chunk, std::string&) { chunk.run = RunId(99); });
  EXPECT_EQ(coming_, 0);
  puller.Pull({learner.Announce(1)});
  learner.Serve([&] { return Events() == 2; });
  EXPECT_EQ(coming_, 13);
}

TEST_F(Puller, KeepsTheRunsPulledLast) {
  FakeLearner learner(folder_.path(), 1'000);
  auto options = Options();
  options.runs_kept = 2;
  WeightsPuller puller(options, Tell());
  size_t pulls = 0;
  for (uint64_t run : {1, 2, 1, 3}) {
    auto announcement = learner.Announce(++pulls);
    announcement.run = RunId(run);
    puller.Pull({announcement});
    learner.Serve([&] { return Events() == pulls; });
  }
  EXPECT_EQ(Files("run-1"), 2u);
  EXPECT_FALSE(fs::exists(folder_.path() / "weights" / "run-2"));
  EXPECT_EQ(Files("run-3"), 1u);
}

TEST_F(Puller, RefusesAChunkThatWasSpoilt) {
  FakeLearner learner(folder_.path(), 50'000);
  WeightsPuller puller(Options(), Tell());
  puller.Pull({learner.Announce(1)});
  learner.Serve([&] { return Events() == 1; },
                [](Chunk& chunk, std::string& bytes) {
                  if (chunk.offset == 8192) bytes[5] ^= 1;
                });
  EXPECT_NE(Last<WeightsPullFailed>().why.find("a chunk does not match"), std::string::npos);
  puller.Pull({learner.Announce(1)});
  learner.Serve([&] { return Events() == 2; });
  EXPECT_EQ(Last<WeightsPulled>().version.step, 1u);
}

TEST_F(Puller, RefusesALearnerOfAnotherProtocol) {
  FakeLearner learner(folder_.path(), 50'000);
  WeightsPuller puller(Options(), Tell());
  puller.Pull({learner.Announce(1)});
  learner.Serve([&] { return Events() == 1; },
                [](Chunk& chunk, std::string&) { chunk.protocol_version = 0; });
  EXPECT_NE(Last<WeightsPullFailed>().why.find("the learner uses protocol 2"), std::string::npos);
}

TEST_F(Puller, RefusesAWholeThatIsNotWhatWasAnnounced) {
  FakeLearner learner(folder_.path(), 50'000);
  WeightsPuller puller(Options(), Tell());
  auto announcement = learner.Announce(1);
  announcement.checksums_sha256 = Sha256Hex("other");
  puller.Pull({announcement});
  learner.Serve([&] { return Events() == 1; });
  EXPECT_NE(Last<WeightsPullFailed>().why.find("digest"), std::string::npos);
  EXPECT_EQ(Files("run-3"), 0u) << "nothing half is left";
}

// It comes back under its own incarnation, with the weights that it had.
TEST_F(TimedPuller, GoesOnWhereALearnerDiedWithTheOneThatHasTheSameWeights) {
  auto options = Options();
  options.silence = 2s;
  options.window = 5;  // once the 15th chunk is asked for, 10 have come
  options.repeat = kPatience;
  WeightsPuller puller(options, Tell());
  std::string weights;
  {
    FakeLearner learner(folder_.path(), 100'000);
    weights = learner.weights;
    puller.Pull({learner.Announce(1)});
    learner.Serve([&] { return learner.served == 15; });
  }
  const TimePoint end = SystemClock().Now() + kPatience;
  while (Events() < 1 && SystemClock().Now() < end) std::this_thread::sleep_for(20ms);
  ASSERT_NE(Last<WeightsPullFailed>().why.find("does not respond"), std::string::npos);
  FakeLearner learner(folder_.path(), 100'000);
  auto announcement = learner.Announce(1);
  announcement.version = {2, 1};
  puller.Pull({announcement});
  learner.Serve([&] { return Events() == 2; });
  EXPECT_EQ(*ReadFile(Last<WeightsPulled>().path), weights);
  EXPECT_LE(learner.served, 15) << "of 25 chunks 10 had come";

  const int served = learner.served;
  announcement.version = {3, 1};  // and once more
  puller.Pull({announcement});
  learner.Serve([&] { return Events() == 3; });
  EXPECT_EQ(*ReadFile(Last<WeightsPulled>().path), weights);
  EXPECT_EQ(learner.served, served) << "they are here already";
}

TEST_F(TimedPuller, GoesOnInTheMiddleOfAShard) {
  FakeLearner learner(folder_.path(), 100'000);
  auto options = Options();
  options.silence = 2s;
  options.repeat = kPatience;
  WeightsPuller puller(options, Tell());
  auto announcement = learner.Announce(1);
  announcement.files = {{"a", 30'000}, {"b", 70'000}};
  puller.Pull({announcement});
  learner.Serve([&] { return Events() == 1; },
                [](Chunk& chunk, std::string&) {
                  if (chunk.offset >= 10 * 4096) chunk.run = RunId(99);  // as good as lost
                });
  learner.served = 0;
  puller.Pull({announcement});
  learner.Serve([&] { return Events() == 2; });
  EXPECT_EQ(learner.served, 15) << "of 25 chunks 10 had come";
  const std::string path = Last<WeightsPulled>().path;
  EXPECT_EQ(*ReadFile(path + "/a") + *ReadFile(path + "/b"), learner.weights);
}

TEST_F(Puller, AsksAgainForChunksThatWereLost) {
  FakeLearner learner(folder_.path(), 50'000);
  WeightsPuller puller(Options(), Tell());
  puller.Pull({learner.Announce(1)});
  std::set<uint64_t> lost;
  learner.Serve([&] { return Events() == 1; },
                [&](Chunk& chunk, std::string&) {
                  if (lost.insert(chunk.offset).second) chunk.run = RunId(99);  // as good as lost
                });
  EXPECT_EQ(*ReadFile(Last<WeightsPulled>().path), learner.weights);
}

TEST_F(Puller, GivesUpOnASilentLearnerAndOnImpossibleSizes) {
  FakeLearner learner(folder_.path(), 50'000);
  auto options = Options();
  options.silence = 300ms;
  WeightsPuller puller(options, Tell());
  puller.Pull({learner.Announce(1)});
  TimePoint end = SystemClock().Now() + kPatience;
  while (Events() < 1 && SystemClock().Now() < end) std::this_thread::sleep_for(20ms);
  EXPECT_NE(Last<WeightsPullFailed>().why.find("does not respond"), std::string::npos);
  auto announcement = learner.Announce(2);
  announcement.chunk_bytes = 0;
  puller.Pull({announcement});
  while (Events() < 2 && SystemClock().Now() < end) std::this_thread::sleep_for(20ms);
  EXPECT_NE(Last<WeightsPullFailed>().why.find("sizes"), std::string::npos);
}

// What nobody takes from a connection stays in memory.
TEST_F(Puller, KeepsItsConnectionUntilALearnerSendsWhatWasNotAskedFor) {
  FakeLearner learner(folder_.path(), 10'000);
  auto options = Options();
  options.repeat = kPatience;  // no copy comes late
  WeightsPuller puller(options, Tell());
  for (uint64_t step = 1; step <= 2; ++step) {
    learner.weights[step] ^= 1;
    puller.Pull({learner.Announce(step)});
    learner.Serve([&] { return Events() == step; });
  }
  EXPECT_EQ(learner.router->counters().connections, 1u);
  ASSERT_TRUE(learner.router->Send({learner.peer, "a present"}));
  learner.Serve([&] { return learner.router->counters().disconnections > 0; });
  EXPECT_EQ(learner.router->counters().disconnections, 1u);
}

TEST_F(Puller, HangsUpOnALearnerWhoseMessageNeverEnds) {
  auto options = Options();
  options.held_bytes = 1 << 20;
  options.silence = 10 * kPatience;
  WeightsPuller puller(options, Tell());
  const Listener listener;
  WeightsAnnouncement announcement = FakeLearner(folder_.path(), 10'000).Announce(1);
  announcement.endpoint = listener.endpoint;
  const TimePoint began = SystemClock().Now();
  puller.Pull({announcement});
  Stranger learner(listener);
  learner.GreetAsARouter();
  // Frames of 64 KB, each with "more to come"; 16 MB in all.
  for (int i = 0; i < 256; ++i)
    learner.Say(std::string("\x03\0\0\0\0\0\x01\0\0", 9) + std::string(1 << 16, 'x'));
  while (!learner.IsClosed() && SystemClock().Now() < began + kPatience) {
    learner.Say(std::string("\x01\x01x", 3));  // or it would be taken for dead
    std::this_thread::sleep_for(5ms);
  }
  EXPECT_TRUE(learner.IsClosed());
}

TEST_F(Puller, ALearnerThatIsSlowerThanTheRepeatIsNotAskedForCopies) {
  FakeLearner learner(folder_.path(), 50 * 4096);
  for (const int seconds_a_chunk : {3, 5, 15}) {
    auto assembly = *WeightsAssembly::Make(learner.Announce(1), folder_.path() / "part", 2);
    std::deque<ChunkRequest> waiting;
    int asked = 0;
    for (int second = 1; !assembly->complete(); ++second) {
      const TimePoint now = TimePoint{} + second * 1s;
      for (const ChunkRequest& request : assembly->Due(now, 2s)) {
        assembly->Asked(waiting.emplace_back(request), now);
        ++asked;
      }
      if (second % seconds_a_chunk != 0) continue;
      Chunk chunk{RunId(3), {1, 1}, waiting.at(0).offset};
      waiting.pop_front();
      const std::string bytes = learner.weights.substr(chunk.offset, 4096);
      chunk.xxh128 = Xxh128Hex(bytes);
      ASSERT_TRUE(assembly->Take(now, chunk, bytes));
    }
    EXPECT_LE(asked, 50 + 10) << "a few, until the pace is known: " << seconds_a_chunk;
  }
}

TEST_F(Puller, RefusesMoreShardsThanItHasDescriptorsToSpareFor) {
  FakeLearner learner(folder_.path(), 200);
  auto announcement = learner.Announce(1);
  for (int i = 0; i < 200; ++i) announcement.files.push_back({std::to_string(1000 + i), 1});
  rlimit before{};
  ::getrlimit(RLIMIT_NOFILE, &before);
  const rlimit small{1024, before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &small), 0);
  WeightsPuller puller(Options(), Tell());
  puller.Pull({announcement});
  learner.Serve([&] { return Events() == 1; });
  ::setrlimit(RLIMIT_NOFILE, &before);
  EXPECT_NE(Last<WeightsPullFailed>().why.find("ulimit -n"), std::string::npos);
}

}  // namespace
}  // namespace warpsmith
