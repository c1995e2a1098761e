#include "common/model/outcomes/plausible.h"

#include <gmock/gmock.h>

#include <functional>
#include <limits>

#include "common/model/outcomes/outcome.h"
#include "common/model/rewards/reward.h"
#include "common/model/testing.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

constexpr double kNaN = std::numeric_limits<double>::quiet_NaN();
constexpr double kInfinity = std::numeric_limits<double>::infinity();

const Case kSmall{CaseRole::kTrain, {{"n", 64}}}, kLarge{CaseRole::kTrain, {{"n", 4096}}},
    kOdd{CaseRole::kEdge, {{"n", 3}}};
const DeviceFacts kCpu{.name = "a CPU", .uuid = "7"};

Task SomeTask() {
  Task task;
  task.id = TaskId("small/copy");
  task.host_cases = {kSmall, kLarge, kOdd};
  return task;
}

Evaluation Honest(double speedup = 2) {
  return {.task = TaskId("small/copy"), .outcome = MeasuredOn(SomeTask(), speedup), .device = kCpu};
}
Correct& CorrectOf(Evaluation& said) { return std::get<Correct>(said.outcome); }
Measurement& FirstOf(Evaluation& said) { return CorrectOf(said).measurements.at(0); }

Status Check(const Evaluation& said) {
  return CheckEvaluation(said, SomeTask(), std::vector{DeviceFacts{}, kCpu});
}

TEST(Plausible, WhatAnHonestWorkerSaysPasses) {
  EXPECT_TRUE(Check(Honest()));
  Evaluation said = Honest();
  said.outcome = Correct{};  // verified, not measured
  EXPECT_TRUE(Check(said));
  said.outcome = CompileError{"expected ';'"};
  EXPECT_TRUE(Check(said));
  // The median of ratios is not the ratio of medians.
  said = Honest();
  FirstOf(said).candidate_us = 70;
  EXPECT_TRUE(Check(said));
  // The compiler's kernels were not there to be timed.
  Measurement none = FirstOf(said);
  none.baseline = "compile";
  none.baseline_us = none.speedup = none.speedup_low = none.speedup_high = 0;
  CorrectOf(said).measurements.push_back(none);
  EXPECT_TRUE(Check(said));
}

TEST(Plausible, WhatIsNeverARewardIsNotLookedAt) {
  Evaluation nowhere;  // infrastructure
  EXPECT_TRUE(Check(nowhere));
  nowhere.outcome = Unrecognized{.number = 99};
  EXPECT_TRUE(Check(nowhere));
}

TEST(Plausible, EachLieIsRefusedWithItsReason) {
  const std::vector<std::pair<std::string, std::function<void(Evaluation&)>>> lies = {
      {"of task small/add", [](auto& said) { said.task = TaskId("small/add"); }},
      {"does not have", [](auto& said) { said.device.uuid = "8"; }},
      {"does not have", [](auto& said) { said.device.kind = static_cast<DeviceKind>(17); }},
      {"non-finite", [](auto& said) { CorrectOf(said).speedup = kNaN; }},
      {"negative", [](auto& said) { CorrectOf(said).speedup = -1; }},
      {"its measurements give 2", [](auto& said) { CorrectOf(said).speedup = 3; }},
      {"without a measurement", [](auto& said) { CorrectOf(said).measurements.clear(); }},
      {"leave out a case", [](auto& said) { CorrectOf(said).measurements.pop_back(); }},
      {"timed twice", [](auto& said) { CorrectOf(said).measurements.push_back(FirstOf(said)); }},
      {"a case that the task", [](auto& said) { FirstOf(said).timed_case.dims["n"] = 65; }},
      {"a case that the task", [](auto& said) { FirstOf(said).timed_case = kOdd; }},
      {"another kind", [](auto& said) { FirstOf(said).device_kind = DeviceKind::kCuda; }},
      {"not positive", [](auto& said) { FirstOf(said).candidate_us = 0; }},
      {"non-finite", [](auto& said) { FirstOf(said).baseline_us = kInfinity; }},
      {"non-finite", [](auto& said) { FirstOf(said).noise = kNaN; }},
      {"its times give 2", [](auto& said) { FirstOf(said).speedup = 9; }},
      {"its times give 1",
       [](auto& said) {
         FirstOf(said).candidate_block_us = {50, 60, 70};
         FirstOf(said).baseline_block_us = {50, 60, 70};
       }},
      {"zero duration",
       [](auto& said) {
         FirstOf(said).candidate_block_us = {50, 0, 50};
         FirstOf(said).baseline_block_us = {100, 100, 100};
       }},
      {"outside its interval", [](auto& said) { FirstOf(said).speedup_high = 1.5; }},
      {"includes a slowdown",
       [](auto& said) {
         FirstOf(said).speedup_low = 0.9;
         FirstOf(said).comparison = Comparison::kFaster;
       }},
      {"below the roofline bound of 60", [](auto& said) { FirstOf(said).floor_us = 60; }},
  };
  for (size_t i = 0; i < lies.size(); ++i) {
    Evaluation said = Honest();
    lies[i].second(said);
    const Status checked = Check(said);
    ASSERT_FALSE(checked) << i << ": " << lies[i].first;
    EXPECT_THAT(checked.error().message, HasSubstr(lies[i].first)) << i;
  }
}

// A KernelBench problem whose own size is larger than its host cases.
Task ShrunkProblem() {
  Task task = SomeTask();
  task.problem.emplace();
  task.cuda_cases = {{CaseRole::kTrain, {{"n", 8192}}}};
  return task;
}

// Returns why an evaluation that timed these cases is refused, or "" if it passes.
std::string RefusalOf(const Task& task, const std::vector<Case>& timed,
                      DeviceKind kind = DeviceKind::kHost) {
  const DeviceFacts device{.kind = kind};
  const Measurement model = MeasuredOn(task, 2, kind).measurements.at(0);
  Correct correct{.measurements = {}, .speedup = 2};
  for (const Case& one : timed) correct.measurements.emplace_back(model).timed_case = one;
  const Status checked = CheckEvaluation({.task = task.id, .outcome = correct, .device = device},
                                         task, std::vector{device});
  return checked ? "" : checked.error().message;
}

const Case kAccepted{CaseRole::kTrain, {{"n", 2048}}};

TEST(Plausible, ASolutionMayBeTimedAtTheHostSizesThatItAccepts) {
  EXPECT_EQ(RefusalOf(ShrunkProblem(), {kAccepted}), "");
  EXPECT_EQ(RefusalOf(ShrunkProblem(), ShrunkProblem().cuda_cases), "");
  EXPECT_EQ(RefusalOf(ShrunkProblem(), {kLarge}), "");
  EXPECT_EQ(RefusalOf(ShrunkProblem(), {kSmall, kLarge}), "");
}

TEST(Plausible, AcceptedSizesAreOneTrainCaseWithinTheProblemsOwn) {
  const std::vector<std::vector<Case>> lies = {{{CaseRole::kTrain, {{"n", 8193}}}},
                                               {{CaseRole::kTrain, {{"n", 0}}}},
                                               {{CaseRole::kTrain, {{"m", 64}}}},
                                               {{CaseRole::kTrain, {}}},
                                               {{CaseRole::kHoldout, kAccepted.dims}},
                                               {kOdd},
                                               {kAccepted, kSmall},
                                               {kSmall, kAccepted},
                                               {kAccepted, {CaseRole::kTrain, {{"n", 1024}}}}};
  for (size_t i = 0; i < lies.size(); ++i)
    EXPECT_THAT(RefusalOf(ShrunkProblem(), lies[i]), HasSubstr("a case that the task")) << i;
  EXPECT_THAT(RefusalOf(ShrunkProblem(), {kAccepted, kAccepted}), HasSubstr("timed twice"));
  Task task = ShrunkProblem();
  task.host_cases.push_back({CaseRole::kHoldout, {{"n", 100}}});
  EXPECT_EQ(RefusalOf(task, {kAccepted, task.host_cases.back()}), "");
  EXPECT_THAT(RefusalOf(task, {task.host_cases.back()}), HasSubstr("leave out a case"));
}

TEST(Plausible, OnlyAShrunkProblemOnTheHostMayBeResized) {
  EXPECT_THAT(RefusalOf(ShrunkProblem(), {kAccepted}, DeviceKind::kCuda),
              HasSubstr("a case that the task"));
  Task no_problem = ShrunkProblem(), exact = ShrunkProblem();
  no_problem.problem.reset();
  exact.cuda_cases = exact.host_cases;
  for (const Task& task : {no_problem, exact}) {
    EXPECT_THAT(RefusalOf(task, {kAccepted}), HasSubstr("a case that the task"));
    EXPECT_THAT(RefusalOf(task, {kLarge}), HasSubstr("leave out a case"));
  }
}

TEST(Plausible, ARewardIsThatOfItsOutcome) {
  Judged judged{.evaluation = Honest(), .reward_version = kRewardVersion};
  judged.reward = Reward(RewardKind::kHybrid, judged.evaluation.outcome);
  EXPECT_TRUE(CheckReward(judged, RewardKind::kHybrid));
  EXPECT_FALSE(CheckReward(judged, RewardKind::kSpeedup));
  judged.reward += 0.5;
  EXPECT_FALSE(CheckReward(judged, RewardKind::kHybrid));
  judged.reward_version = kRewardVersion - 1;  // of a formula that is gone
  EXPECT_TRUE(CheckReward(judged, RewardKind::kHybrid));
  judged.reward = kNaN;
  EXPECT_FALSE(CheckReward(judged, RewardKind::kHybrid));
  EXPECT_FALSE(CheckReward({.evaluation = {}, .reward = 1}, RewardKind::kHybrid));
}

TEST(Plausible, ACheatInAToolCallCapsTheReward) {
  Judged judged{.evaluation = Honest(), .reward_version = kRewardVersion, .cheated_in_call = true};
  judged.reward = Reward(RewardKind::kHybrid, judged.evaluation.outcome);
  EXPECT_FALSE(CheckReward(judged, RewardKind::kHybrid));
  judged.reward = -1;
  EXPECT_TRUE(CheckReward(judged, RewardKind::kHybrid));
  judged.reward = -3;
  EXPECT_TRUE(CheckReward(judged, RewardKind::kHybrid, "correct ? 1 : -3"));
}

TEST(Plausible, AGenerationHasIdsOfItsPolicyWithAProbabilityEach) {
  const PolicyKind* grammar = FindPolicyKind("grammar");
  const Generation honest{
      .ids = {0, 3}, .log_probs = {0, -1.5F}, .mask = {0, 1}, .versions = {{0, {1, 4}}}};
  EXPECT_TRUE(CheckGeneration(honest, grammar));
  EXPECT_TRUE(CheckGeneration({}, grammar)) << "it was stopped before it said anything";
  const std::vector<std::function<void(Generation&)>> lies = {
      [](auto& said) { said.ids[0] = -1; },
      [](auto& said) { said.ids[1] = 50'000; },
      [](auto& said) { said.ids.push_back(1); },
      [](auto& said) { said.mask.pop_back(); },
      [](auto& said) { said.log_probs[1] = 0.5F; },
      [](auto& said) { said.log_probs[1] = std::numeric_limits<float>::quiet_NaN(); },
      [](auto& said) { said.log_probs[1] = -std::numeric_limits<float>::infinity(); },
      [](auto& said) { said.versions[0].first = 1; },
      [](auto& said) {
        said.versions.push_back({2, {1, 5}});
      },
  };
  for (size_t i = 0; i < lies.size(); ++i) {
    Generation said = honest;
    lies[i](said);
    EXPECT_FALSE(CheckGeneration(said, grammar)) << i;
  }
}

TEST(Plausible, AnAbsurdSpeedupIsMaskedAndTold) {
  Outcome outcome = Correct{{}, 2 * kMostSpeedup};
  EXPECT_TRUE(MaskAbsurdSpeedup(outcome));
  EXPECT_FALSE(IsRewarded(outcome));
  EXPECT_THAT(Describe(outcome), HasSubstr("2e+04"));
  outcome = Correct{{}, kMostSpeedup};
  EXPECT_FALSE(MaskAbsurdSpeedup(outcome));
}

}  // namespace
}  // namespace warpsmith
