#include "policy/shell/policy_server.h"

#include <gmock/gmock.h>

#include <thread>

#include "common/wire/codec.h"
#include "policy/grammar/families.h"
#include "policy/grammar/random_policy.h"
#include "policy/grammar/shipped_tasks.h"

namespace warpsmith {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Says which weights it has, and how much it was told.
class Echo : public Policy {
 public:
  explicit Echo(Answer answer) : answer_(std::move(answer)) {}
  void Open(uint64_t episode, const Task&, const DeviceFacts&) override { told_[episode] = 0; }
  void Tell(uint64_t episode, std::span<const Step> steps) override {
    told_[episode] += steps.size();
  }
  void Ask(const AskMove& question) override {
    if (path_ == "broken library")
      return answer_(question.id, Fail(ErrorCode::kInternal, "broken library"));
    const std::string text = path_ + " " + std::to_string(told_.at(question.episode));
    answer_(question.id, Generation{.next = Candidate{text}});
  }
  void Close(uint64_t episode) override { told_.erase(episode); }
  Status Load(const std::string& path, PolicyVersion) override {
    if (path == "bad") return Fail(ErrorCode::kCorrupt, "bad weights");
    path_ = path;
    return {};
  }

 private:
  Answer answer_;
  std::string path_ = "untrained";
  std::map<uint64_t, size_t> told_;
};

std::unique_ptr<Policy> Make(const PolicySpec& spec, Policy::Answer answer) {
  if (spec.kind == "echo") return std::make_unique<Echo>(std::move(answer));
  if (spec.kind == "random")
    return std::make_unique<RandomPolicy>(spec, std::move(answer), Families());
  return nullptr;
}

class PolicyServerTest : public ::testing::Test {
 protected:
  explicit PolicyServerTest(size_t max_runs = PolicyServer::kMaxRuns)
      : server_(
            Make, [this](FromPolicy message) { said_.push_back(std::move(message)); }, max_runs) {
    Task unknown = ShippedTasks()[0];
    unknown.reference = "def reference(x):\n    return torch.cumsum(x, -1)";
    Hear(GiveTask{1, ShippedTasks()[0]});
    Hear(GiveTask{2, unknown});
  }
  void Hear(ToPolicy message) {
    const Status heard = server_.Hear(std::move(message));
    EXPECT_TRUE(heard) << heard.error().message;
  }
  void Open(uint64_t episode, uint64_t run, const std::string& kind = "echo", uint64_t task = 1) {
    Hear(OpenEpisode{episode, RunId(run), {kind, {}}, task, {}});
  }
  // The answer to one question.
  Move Moves(uint64_t episode) {
    said_.clear();
    Hear(AskMove{7, episode, 1});
    EXPECT_TRUE(server_.Work());
    EXPECT_THAT(said_, SizeIs(1));
    return std::get<Move>(said_.at(0));
  }
  std::string Text(uint64_t episode) { return CandidateOf(Moves(episode).generation); }
  std::string Load(uint64_t run, const std::string& path) {
    said_.clear();
    Hear(LoadWeights{
        .id = 8, .run = RunId(run), .version = {1, 2}, .path = path, .spec = {"echo", {}}});
    return std::get<WeightsLoaded>(said_.at(0)).problem;
  }

  PolicyServer server_;
  std::vector<FromPolicy> said_;
};

TEST_F(PolicyServerTest, SaysWhatIsWrongWithAQuestionAndGoesOn) {
  Open(1, 1, "oracle");
  EXPECT_THAT(Moves(1).problem, HasSubstr("`oracle`"));
  Open(2, 2, "random", 2);
  EXPECT_THAT(Moves(2).problem, HasSubstr("no family"));
  Open(3, 2, "random");
  const Move fine = Moves(3);
  EXPECT_EQ(fine.problem, "");
  EXPECT_EQ(fine.id, 7u);
  EXPECT_THAT(CandidateOf(fine.generation), HasSubstr("__global__"));
}

TEST_F(PolicyServerTest, AnswersAllThatIsAskedTogether) {
  for (uint64_t episode : {1, 2, 3}) Open(episode, 1, "random");
  for (uint64_t episode : {1, 2, 3}) Hear(AskMove{episode, episode, episode});
  Hear(CloseEpisode{2});
  EXPECT_THAT(said_, IsEmpty()) << "more may come";
  EXPECT_TRUE(server_.Work());
  EXPECT_THAT(said_, SizeIs(2)) << "and nobody waits for the one that was closed";
}

TEST_F(PolicyServerTest, TellsItsPolicyWhatHappened) {
  Open(1, 1);
  EXPECT_EQ(Text(1), "untrained 0");
  Hear(TellSteps{1, {Judged{}, ToolCall{}}});
  EXPECT_EQ(Text(1), "untrained 2");
}

TEST_F(PolicyServerTest, KeepsEachRunsWeightsApart) {
  EXPECT_EQ(Load(1, "one"), "");
  EXPECT_EQ(Load(2, "two"), "");
  for (uint64_t run : {1, 2, 3}) Open(run, run);
  EXPECT_EQ(Text(1), "one 0");
  EXPECT_EQ(Text(2), "two 0");
  EXPECT_EQ(Text(3), "untrained 0");
  EXPECT_EQ(Load(1, "bad"), "bad weights");
  EXPECT_EQ(Text(1), "one 0") << "bad weights leave the old ones";
}

class SmallPolicyServer : public PolicyServerTest {
 protected:
  SmallPolicyServer() : PolicyServerTest(2) {}
};

TEST_F(SmallPolicyServer, ForgetsTheRunThatWasUsedLeastRecentlyButNoneWithAnOpenEpisode) {
  Load(1, "one");
  Load(2, "two");
  Open(1, 1);
  Open(3, 3);  // makes room: run 2 has no episode
  EXPECT_EQ(Text(1), "one 0");
  Open(2, 2);
  EXPECT_EQ(Text(2), "untrained 0") << "its version tells the supervisor";
  EXPECT_EQ(Text(1), "one 0");
}

TEST_F(PolicyServerTest, EndsWhenItFailsInAWayThatSaysNothingOfTheTask) {
  Load(1, "broken library");
  Open(1, 1);
  Hear(AskMove{7, 1, 1});
  const Status worked = server_.Work();
  ASSERT_FALSE(worked);
  EXPECT_EQ(worked.error().code, ErrorCode::kInternal);
}

TEST(PolicyServer, AddsTheServersLoadToAMove) {
  std::vector<FromPolicy> said;
  PolicyServer server(
      Make, [&](FromPolicy message) { said.push_back(std::move(message)); }, PolicyServer::kMaxRuns,
      [](const PolicySpec& spec) { return ServerLoad{.model = spec.kind}; });
  ASSERT_TRUE(server.Hear(GiveTask{1, ShippedTasks()[0]}));
  ASSERT_TRUE(server.Hear(OpenEpisode{4, RunId(1), {"echo", {}}, 1, {}}));
  ASSERT_TRUE(server.Hear(AskMove{9, 4, 1}));
  EXPECT_EQ(std::get<Move>(said.at(0)).servers, ServerLoad{.model = "echo"});
}

TEST(ServePolicies, UntilItsParentIsGoneAndTakesNoGarbage) {
  auto ends = FrameSocket::MakePair();
  ASSERT_TRUE(ends);
  FrameSocket parent = std::move(ends->first), child = std::move(ends->second);
  Status served;
  std::thread thread([&] { served = ServePolicies(child, Make); });
  const auto say = [&](const ToPolicy& message) {
    ASSERT_TRUE(parent.Send(Encode(message), {}, std::chrono::seconds(10)));
  };
  say(GiveTask{1, ShippedTasks()[0]});
  say(OpenEpisode{4, RunId(1), {"random", {}}, 1, {}});
  say(AskMove{9, 4, 1});
  const auto frame = parent.Receive(std::chrono::seconds(60));
  ASSERT_TRUE(frame);
  const auto answer = Decode<FromPolicy>(frame->bytes);
  ASSERT_TRUE(answer);
  EXPECT_EQ(std::get<Move>(*answer).id, 9u);
  parent = FrameSocket();
  thread.join();
  EXPECT_TRUE(served);

  auto others = FrameSocket::MakePair();
  ASSERT_TRUE(others);
  std::thread hostile([&] { served = ServePolicies(others->second, Make); });
  ASSERT_TRUE(others->first.Send(std::string("no message"), {}, std::chrono::seconds(10)));
  hostile.join();
  EXPECT_EQ(served.error().code, ErrorCode::kCorrupt);
}

}  // namespace
}  // namespace warpsmith
