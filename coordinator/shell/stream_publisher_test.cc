// Trajectories reach the stream in order, whatever Redis does.
#include "coordinator/shell/stream_publisher.h"

#include <gtest/gtest.h>

#include <condition_variable>
#include <mutex>
#include <set>

#include "common/queue/memory_queue.h"
#include "common/queue/redis_queue.h"
#include "coordinator/core/testing.h"
#include "coordinator/shell/memory_store.h"
#include "tests/support/private_redis.h"
#include "tests/support/proc.h"

namespace warpsmith {
namespace {

using std::chrono::milliseconds;

constexpr auto kPatience = std::chrono::seconds(30);  // against hanging only
const RunId kRun(1);

class StreamPublisherTest : public testing::Test {
 protected:
  StreamPublisherTest() {
    store.Start({[](Stored) {}, [](StoreHealth) {}, [](const ClientId&, ClientAnswer) {},
                 [](const StepsReader&, const StepsPage&) {}});
    store.Write({1, {RunAdded{kRun, "key", GrammarSpec(), 0}}});
    Publish(std::make_unique<MemoryQueue>(broker));
  }
  void Publish(std::unique_ptr<TrajectoryQueue> queue, StreamPublisherOptions options = {}) {
    publisher.reset();
    options.check = milliseconds(5);
    options.stalled = milliseconds(40);
    options.backoff = milliseconds(2);
    options.backoff_cap = milliseconds(8);
    options.batch = 3;
    publisher.emplace(
        std::move(queue), std::move(*store.OpenReader()),
        [this](RedisHealth h) {
          std::lock_guard lock(mutex);
          health = std::move(h);
          changed.notify_all();
        },
        options);
  }
  void Accept(uint32_t count) {
    for (uint32_t i = 0; i < count; ++i, ++accepted)
      Put(TrajectoryId{kRun, GroupId(0), static_cast<uint32_t>(accepted)});
    publisher->Do(ExtendStream{kRun, accepted});
  }
  void Put(const TrajectoryId& id) {
    const JobId job(accepted + 1);
    const TaskId task("small/add");
    Trajectory trajectory{.id = id, .task = task};
    const Steps steps = MakeTurns(task, 0, 1);
    trajectory.left_out.emplace();
    for (const Step& step : steps) Count(step, *trajectory.left_out);
    store.Write({accepted + 2,
                 {JobAdded{job, EpisodePlan{id, task, 1}}, StepsAccepted{job, id, task, {}, steps},
                  TrajectoryAccepted{job, accepted, std::move(trajectory)}}});
  }
  // Reads as a learner would until `count` have come.
  std::vector<uint64_t> Read(const std::string& stream, size_t count) {
    MemoryQueue learner(broker);
    return Read(learner, stream, count);
  }
  static std::vector<uint64_t> Read(TrajectoryQueue& learner, const std::string& stream,
                                    size_t count) {
    std::vector<uint64_t> places;
    const auto end = std::chrono::steady_clock::now() + kPatience;
    while (places.size() < count && std::chrono::steady_clock::now() < end) {
      auto entries = learner.Read(stream, 100, {});
      if (entries)
        for (const auto& entry : *entries) places.push_back(entry.publish_seq);
      if (places.size() < count) std::this_thread::sleep_for(milliseconds(1));
    }
    return places;
  }
  void AwaitHealth(bool ok) {
    std::unique_lock lock(mutex);
    ASSERT_TRUE(changed.wait_for(lock, kPatience, [&] { return health.ok == ok; }));
  }

  std::shared_ptr<MemoryBroker> broker = std::make_shared<MemoryBroker>();
  MemoryStore store{"c"};
  uint64_t accepted = 0;
  std::mutex mutex;
  std::condition_variable changed;
  RedisHealth health;
  std::optional<StreamPublisher> publisher;
};

TEST_F(StreamPublisherTest, PublishesEverythingInOrderFromTheOpeningOn) {
  Accept(4);  // before anybody wants them
  publisher->Do(OpenStream{kRun, "s", 1, 4});
  Accept(5);
  EXPECT_EQ(Read("s", 8), (std::vector<uint64_t>{1, 2, 3, 4, 5, 6, 7, 8}));
}

TEST_F(StreamPublisherTest, RedisAwayIsToldAndNothingIsLost) {
  publisher->Do(OpenStream{kRun, "s", 0, 0});
  broker->SetAway(true);
  Accept(5);
  AwaitHealth(false);
  broker->SetAway(false);
  AwaitHealth(true);
  EXPECT_EQ(Read("s", 5).size(), 5u);
}

TEST_F(StreamPublisherTest, RedisAwayIsNoticedAlsoWhenThereIsNothingToPublish) {
  broker->SetAway(true);
  AwaitHealth(false);
  broker->SetAway(false);
  AwaitHealth(true);
}

TEST_F(StreamPublisherTest, AStreamThatTheStoreCannotGiveHoldsUpNoOtherAndIsNoFaultOfRedis) {
  const RunId later(2);
  store.Write({2, {RunAdded{later, "later", GrammarSpec(), 0}}});
  Put({later, GroupId(0), 0});
  publisher->Do(OpenStream{kRun, "lacking", 0, 1});
  publisher->Do(OpenStream{later, "s", 0, 1});
  EXPECT_EQ(Read("s", 1).size(), 1u);
  publisher.reset();
  EXPECT_TRUE(health.ok) << health.problem;
}

TEST_F(StreamPublisherTest, AFullRedisIsWaitedFor) {
  publisher->Do(OpenStream{kRun, "s", 0, 0});
  broker->SetFull(true);
  Accept(5);
  AwaitHealth(false);
  broker->SetFull(false);
  EXPECT_EQ(Read("s", 5).size(), 5u);
}

TEST_F(StreamPublisherTest, AWipedRedisIsFilledAgainWithWhatIsNotConsumed) {
  publisher->Do(OpenStream{kRun, "s", 0, 0});
  Accept(6);
  EXPECT_EQ(Read("s", 6).size(), 6u);
  publisher->Do(TrimStream{kRun, 2});
  broker->Wipe();
  EXPECT_EQ(Read("s", 4), (std::vector<uint64_t>{2, 3, 4, 5}));
}

TEST_F(StreamPublisherTest, ALossThatTheEndHidesIsMadeGoodWhenNothingIsConsumed) {
  publisher->Do(OpenStream{kRun, "s", 0, 0});
  Accept(3);
  EXPECT_EQ(Read("s", 3).size(), 3u);
  broker->Wipe();
  MemoryQueue other(broker);  // as if 2 had been published between the wipe and the next look
  ASSERT_TRUE(other.Publish("s", {{"", 2, "payload"}}));
  auto places = Read("s", 3);
  std::sort(places.begin(), places.end());
  EXPECT_EQ(places, (std::vector<uint64_t>{0, 1, 2}));
}

TEST_F(StreamPublisherTest, ANewLearnersStreamStartsAtItsBaseAndTheOldOneGoes) {
  publisher->Do(OpenStream{kRun, "s:1", 0, 0});
  Accept(4);
  EXPECT_EQ(Read("s:1", 4).size(), 4u);
  publisher->Do(OpenStream{kRun, "s:2", 2, 4});
  EXPECT_EQ(Read("s:2", 2), (std::vector<uint64_t>{2, 3}));
  MemoryQueue queue(broker);
  EXPECT_EQ(*queue.End("s:1"), 0u);
}

// Coordinator and learner ended together, and nobody is left who knows the old stream's name.
TEST_F(StreamPublisherTest, WhatAnEarlierLifeLeftGoesOnceRedisIsThereAndNothingElse) {
  publisher->Do(OpenStream{kRun, "ours:old", 0, 0});
  Accept(4);
  EXPECT_EQ(Read("ours:old", 4).size(), 4u);
  MemoryQueue queue(broker);
  ASSERT_TRUE(queue.Publish("theirs:old", {{"", 0, "payload"}}));
  publisher.reset();
  broker->SetAway(true);
  Publish(std::make_unique<MemoryQueue>(broker), {.prefix = "ours:", .sweep = {}});
  publisher->Do(OpenStream{kRun, "ours:new", 0, 4});
  AwaitHealth(false);
  broker->SetAway(false);
  EXPECT_TRUE(Soon([&] { return !queue.Streams("ours:")->contains("ours:old"); }));
  EXPECT_EQ(*queue.End("theirs:old"), 1u);
  EXPECT_TRUE(Soon([&] { return *queue.End("ours:new") == 4; }));
}

// Whatever becomes of the server, a learner gets every trajectory, and nobody waits for Redis.
class RealRedisTest : public StreamPublisherTest {
 protected:
  RealRedisTest() {
    EXPECT_TRUE(redis) << redis.error().message;
    Publish(Connect());
    publisher->Do(OpenStream{kRun, "s", 0, 0});
    Accept(4);
    learner = Connect();
    EXPECT_EQ(Read(*learner, "s", 4).size(), 4u);
  }
  std::unique_ptr<TrajectoryQueue> Connect(Duration timeout = kPatience) {
    return std::move(*RedisQueue::Make({.address = redis->address(), .timeout = timeout}));
  }
  // What comes until all of these have.
  void ExpectAll(std::set<uint64_t> missing) {
    const auto end = std::chrono::steady_clock::now() + kPatience;
    while (!missing.empty() && std::chrono::steady_clock::now() < end)
      if (const auto entries = learner->Read("s", 100, milliseconds(5)))
        for (const auto& entry : *entries) missing.erase(entry.publish_seq);
    EXPECT_TRUE(missing.empty());
  }

  Result<PrivateRedis> redis = PrivateRedis::Start();
  std::unique_ptr<TrajectoryQueue> learner;
};

TEST_F(RealRedisTest, AUserWhoMayNotListKeysIsServedAllTheSame) {
  ASSERT_EQ(redis->Command({"ACL", "SETUSER", "default", "-scan"}), "OK");
  Publish(Connect(), {.prefix = "s", .sweep = {}});
  publisher->Do(OpenStream{kRun, "s", 0, 4});
  Accept(1);
  ExpectAll({4});
}

TEST_F(RealRedisTest, AServerThatHangsIsWaitedForByNobodyElse) {
  Publish(Connect(milliseconds(500)));
  publisher->Do(OpenStream{kRun, "s", 0, 4});
  redis->Freeze();
  Accept(1000);  // returns although nothing can be published
  AwaitHealth(false);
  redis->Thaw();
  AwaitHealth(true);
  ExpectAll({4, 500, 1003});
}

TEST_F(RealRedisTest, AServerThatWasWipedRestartedOrDemotedLosesNothing) {
  redis->Command({"FLUSHALL"});
  ExpectAll({0, 1, 2, 3});
  redis->Kill();
  Accept(2);
  AwaitHealth(false);
  ASSERT_TRUE(redis->StartAgain());
  ExpectAll({0, 1, 2, 3, 4, 5});
  redis->Command({"REPLICAOF", "127.0.0.1", "1"});
  Accept(2);
  AwaitHealth(false);
  redis->Command({"REPLICAOF", "NO", "ONE"});
  ExpectAll({6, 7});
}

TEST_F(RealRedisTest, AServerThatIsFullTakesTheRestWhenThereIsRoom) {
  redis->Command({"CONFIG", "SET", "maxmemory", "1"});
  Accept(2);
  AwaitHealth(false);
  EXPECT_NE(health.problem.find("maxmemory"), std::string::npos);
  EXPECT_EQ(health.limit_bytes, 1);
  EXPECT_GT(health.used_bytes, 1);
  redis->Command({"CONFIG", "SET", "maxmemory", "0"});
  ExpectAll({4, 5});
}

TEST_F(RealRedisTest, WhatIsConsumedGoesAlsoWhileTheServerIsFull) {
  redis->Command({"CONFIG", "SET", "maxmemory", "1"});
  Accept(2);
  AwaitHealth(false);
  publisher->Do(TrimStream{kRun, 3});
  const auto end = std::chrono::steady_clock::now() + kPatience;
  while (redis->Command({"XLEN", "s"}) != "1" && std::chrono::steady_clock::now() < end)
    std::this_thread::sleep_for(milliseconds(1));
  EXPECT_EQ(redis->Command({"XLEN", "s"}), "1");
}

TEST_F(RealRedisTest, AServerTooSmallForABatchSaysSo) {
  redis->Command({"CONFIG", "SET", "maxmemory", "1"});
  Accept(2);
  std::unique_lock lock(mutex);
  ASSERT_TRUE(changed.wait_for(lock, kPatience, [&] {
    return health.problem.find("a batch does not fit") != std::string::npos;
  }));
  EXPECT_NE(health.problem.find("with 4 episodes"), std::string::npos) << health.problem;
}

TEST_F(RealRedisTest, AKeyOfAnotherTypeInTheStreamsPlaceIsReplaced) {
  redis->Command({"DEL", "s"});
  redis->Command({"SET", "s", "somebody's text"});
  ExpectAll({0, 1, 2, 3});
  redis->Command({"DEL", "{s}:held"});
  redis->Command({"LPUSH", "{s}:held", "a list"});
  Accept(1);
  ExpectAll({4});
}

}  // namespace
}  // namespace warpsmith
