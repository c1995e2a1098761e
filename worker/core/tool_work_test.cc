// Stories of policies that call tools.
#include <gmock/gmock.h>

#include "common/model/rewards/episode_reward.h"
#include "worker/core/testing_story.h"

namespace warpsmith {
namespace {

using ::testing::HasSubstr;

// An episode whose policy may call tools, three times.
EpisodeJob WithTools(EpisodeJob job) {
  job.policy = {"llm", {{"tools", "compile measure look"}, {"tool_calls", "3"}}};
  return job;
}
constexpr const char* kArguments = R"({"candidate": "a draft", "index": [1, 2]})";

TEST_F(WorkerStory, AToolThatNeedsADeviceIsAStepLikeAnyOther) {
  Welcome();
  Assign(5, WithTools(Rollout(0, 1)));
  PolicyAnswers({.next = ToolRequest{"look", kArguments}});
  ASSERT_EQ(evaluate_.size(), 1u);
  EXPECT_EQ(evaluate_[0].candidate, "a draft");
  EXPECT_EQ(evaluate_[0].depth, Depth::kVerify);
  EXPECT_EQ(evaluate_[0].look, (std::vector<int64_t>{1, 2}));
  Judge(WrongOutput{{.output = "y", .region = Region{{1, 2}, {0.5}, {0.25}}}});
  PolicyAnswers({.next = ToolRequest{"compile", kArguments}});
  EXPECT_TRUE(evaluate_.at(0).compile_only);
  Judge(Infrastructure{InfrastructureKind::kTooNoisy, "a loud night"});
  Judge(Infrastructure{InfrastructureKind::kTooNoisy, "a loud night"});
  PolicyActs();
  Judge(CorrectAt(2));
  const Steps steps = StepsOf(5);
  ASSERT_EQ(steps.size(), 6u);
  EXPECT_THAT(std::get<ToolCall>(steps[1]).result, HasSubstr("from [1, 2] on\ngot: 0.5\n"));
  EXPECT_TRUE(std::get<ToolCall>(steps[3]).failed) << "no verdict, and no end of the episode";
  EXPECT_TRUE(std::holds_alternative<Judged>(steps[5]));
  EXPECT_TRUE(Sent<StepsDone>().back().ended);
}

TEST_F(WorkerStory, WhoCallsToolsBadlyOrWithoutEndIsToldSo) {
  Welcome();
  Assign(5, WithTools(Rollout(0, 1)));
  const std::pair<ToolRequest, const char*> calls[] = {
      {{"compile", "{\"candidate\": \"cut"}, "is not JSON"},
      {{"profile", kArguments}, "the tools are: budget, compile, measure, look"},
      {{"look", R"({"candidate": "x", "index": 7})"}, "`index`"},
      {{"compile", kArguments}, "no tool calls are left"}};
  for (const auto& [call, told] : calls) {
    PolicyAnswers({.next = call});
    const Steps steps = StepsOf(5);
    EXPECT_TRUE(std::get<ToolCall>(steps.back()).failed);
    EXPECT_THAT(std::get<ToolCall>(steps.back()).result, HasSubstr(told));
  }
  EXPECT_TRUE(evaluate_.empty());
  EXPECT_EQ(asked_.size(), 1u) << "it may still write its candidate";
}

TEST_F(WorkerStory, ACallThatDiedWithItsWorkerIsMadeAgain) {
  Welcome();
  EpisodeJob job = WithTools(Rollout(0, 1));
  const Step called = Generation{.next = ToolRequest{"measure", kArguments}};
  Count(called, job.done);
  Assign(5, job);
  Hear(StepsPage{job.id, 0, {called}});
  ASSERT_EQ(evaluate_.size(), 1u);
  EXPECT_EQ(evaluate_[0].depth, Depth::kScreen);
  Judge(CorrectAt(2));
  ASSERT_EQ(Sent<StepsDone>().size(), 1u);
  EXPECT_EQ(Sent<StepsDone>()[0].first, 1u);
  EXPECT_THAT(std::get<ToolCall>(Sent<StepsDone>()[0].steps[0]).result, HasSubstr("2.000x"));
}

TEST_F(WorkerStory, AToolReadsItsCandidateAsARunDoes) {
  Welcome();
  Assign(5, WithTools(Rollout(0, 1)));
  PolicyAnswers({.next = ToolRequest{"compile", R"({"candidate": "```cuda\nkernel\n```"})"}});
  EXPECT_EQ(evaluate_.at(0).candidate, "kernel\n");
}

TEST_F(WorkerStory, AReplyThatTheServerInterruptedIsMaskedWithoutAnEvaluation) {
  Welcome();
  Assign(5, WithTools(Rollout(0, 3)));
  PolicyAnswers({.next = Candidate{}, .stop = GenerationStop::kInterrupted, .text = "HTTP 500"});
  EXPECT_TRUE(evaluate_.empty());
  const auto judged = std::get<Judged>(StepsOf(5).at(1));
  EXPECT_THAT(std::get<Infrastructure>(judged.evaluation.outcome).detail, HasSubstr("HTTP 500"));
  EXPECT_EQ(judged.reward, 0);
  EXPECT_TRUE(Sent<StepsDone>().back().ended);
}

TEST_F(WorkerStory, ACallRecordsThatItsKernelIsCorrectUnlessItOnlyCompiled) {
  Welcome();
  Assign(5, WithTools(Rollout(0, 1)));
  for (const char* tool : {"compile", "look", "measure"}) {
    PolicyAnswers({.next = ToolRequest{tool, kArguments}});
    Judge(CorrectAt(2));
  }
  const Steps steps = StepsOf(5);
  ASSERT_EQ(steps.size(), 6u);
  EXPECT_FALSE(std::get<ToolCall>(steps[1]).correct);
  EXPECT_TRUE(std::get<ToolCall>(steps[3]).correct);
  EXPECT_EQ(std::get<ToolCall>(steps[3]).speedup, 0);
  EXPECT_EQ(std::get<ToolCall>(steps[5]).speedup, 2);
}

TEST_F(WorkerStory, ACallThatWasCutOffIsReportedAsThat) {
  Welcome();
  Assign(5, WithTools(Rollout(0, 1)));
  PolicyAnswers(
      {.next = ToolRequest{"measure", "{\"candidate\": \"cu"}, .stop = GenerationStop::kLength});
  EXPECT_THAT(std::get<ToolCall>(StepsOf(5).at(1)).result, HasSubstr("cut off at its token limit"));
}

TEST_F(WorkerStory, ACheatInACallCostsItsTurnAndTheEpisodeButAMistakeIsFree) {
  Welcome();
  Assign(5, WithTools(Rollout(0, 3)));
  for (const RejectionKind kind :
       {RejectionKind::kBaseline, RejectionKind::kCheat, RejectionKind::kMistake}) {
    PolicyAnswers({.next = ToolRequest{"measure", kArguments}});
    Judge(Rejected{"why", kind});
    PolicyActs();
    Judge(CorrectAt(2));
  }
  const Steps steps = StepsOf(5);
  const std::vector<TurnReward> turns = UnmaskedRewards(RewardsOfTurns(TurnsOf(steps), true));
  ASSERT_EQ(turns.size(), 3U);
  EXPECT_GT(turns[0].reward, 0);
  EXPECT_LE(turns[1].reward, 0);
  EXPECT_EQ(turns[2].reward, turns[0].reward);
  for (const std::string_view name : kEpisodeRewards)
    EXPECT_EQ(EpisodeReward(name, turns), turns[1].reward) << name;
}

TEST_F(WorkerStory, ACheatInACallCostsAfterAnotherWorkerHasTakenOver) {
  Welcome();
  EpisodeJob job = WithTools(Rollout(0, 1));
  const Steps earlier = {Generation{.next = ToolRequest{"measure", kArguments}},
                         ToolCall{.name = "measure", .cheated = true},
                         Generation{.next = Candidate{"kernel"}}};
  for (const Step& step : earlier) Count(step, job.done);
  Assign(5, job);
  Hear(StepsPage{job.id, 0, {earlier[0], earlier[1]}});
  Hear(StepsPage{job.id, 2, {earlier[2]}});
  Judge(CorrectAt(2));
  const auto judged = std::get<Judged>(Sent<StepsDone>().back().steps.back());
  EXPECT_TRUE(judged.cheated_in_call);
  EXPECT_EQ(judged.reward, Reward(job.reward, Rejected{"", RejectionKind::kCheat}));
}

TEST_F(WorkerStory, ReportsTheDeviceTimeOfEachEvaluationInOneHeartbeat) {
  Welcome();
  const Evaluation evaluation{.device = {.kind = DeviceKind::kCuda},
                              .stages = {{Stage::kCompile, 9000}, {Stage::kVerify, 250}}};
  for (const uint64_t id : {71, 72}) Happens(Evaluated{id, evaluation});
  Pass(std::chrono::seconds(3));
  std::vector<DeviceTime> reported;
  for (const Heartbeat& heartbeat : Sent<Heartbeat>())
    reported.insert(reported.end(), heartbeat.device_time.begin(), heartbeat.device_time.end());
  EXPECT_EQ(reported, (std::vector<DeviceTime>{{DeviceKind::kCuda, 0.5}}));
}

}  // namespace
}  // namespace warpsmith
