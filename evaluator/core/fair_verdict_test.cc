#include "evaluator/core/fair_verdict.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/model/outcomes/unsupported.h"
#include "common/model/rewards/reward.h"
#include "common/runtime/sha256.h"

namespace warpsmith {
namespace {

std::string ModuleCalled(const std::string& name) {
  return "import torch\n\nclass " + name + "(torch.nn.Module):\n    def __init__(self):\n" +
         "        super(" + name + ", self).__init__()\n    def forward(self, x):\n" +
         "        return x.relu()\n";
}

Task TaskOfProblem(const std::string& source) { return {.problem = KernelBenchProblem{source}}; }

Evaluation EndedOn(DeviceKind device, Outcome outcome) {
  Evaluation evaluation{.outcome = std::move(outcome)};
  evaluation.device.kind = device;
  return evaluation;
}

TEST(IsProblemsOwnCode, IgnoresCommentLinesAndTheNameOfTheClass) {
  const Task task = TaskOfProblem(ModuleCalled("Model") + "def get_inputs(): return []\n");
  EXPECT_TRUE(IsProblemsOwnCode(task, task.problem->source));
  EXPECT_TRUE(IsProblemsOwnCode(task, "# Replace this.\r\n" + ModuleCalled("ModelNew") + "  \n"));
  for (const char* addition : {"cache = {}\n", "# hidden\rcache = {}\n", "# file: other.py\n"})
    EXPECT_FALSE(IsProblemsOwnCode(task, ModuleCalled("ModelNew") + addition)) << addition;
  EXPECT_FALSE(IsProblemsOwnCode(task, "# coding: utf-7\n" + ModuleCalled("ModelNew")));
  EXPECT_FALSE(IsProblemsOwnCode(task, "# only a comment\n"));
  EXPECT_FALSE(IsProblemsOwnCode(Task{}, ModuleCalled("Model")));
}

TEST(IsProblemsOwnCode, KnowsAnExampleByItsDigest) {
  const std::string example = "def custom_kernel(data):\n    return data";
  const Task task = TaskOfProblem("n = 1\n# example: " + Sha256Hex(example) + "\n");
  EXPECT_TRUE(IsProblemsOwnCode(task, example + "\r\n"));
  EXPECT_FALSE(IsProblemsOwnCode(task, example + " + 0\n"));
}

TEST(FairVerdict, TheBaselineIsNoCheatAndEarnsNoMoreThanACompileError) {
  const Task task = TaskOfProblem(ModuleCalled("Model"));
  const Evaluation cheat = EndedOn(DeviceKind::kCuda, Rejected{"why", RejectionKind::kCheat});
  const Outcome baseline = FairVerdict(task, ModuleCalled("ModelNew"), cheat);
  EXPECT_EQ(std::get<Rejected>(baseline).kind, RejectionKind::kBaseline);
  EXPECT_FALSE(IsCheat(baseline));
  EXPECT_FALSE(MeetsALimit(baseline)) << "a score must count it as a failed answer";
  for (const RewardKind kind : {RewardKind::kHybrid, RewardKind::kMilestone, RewardKind::kSpeedup})
    EXPECT_EQ(Reward(kind, baseline), Reward(kind, CompileError{}));
  EXPECT_EQ(FairVerdict(task, "class ModelNew(Model): pass\n", cheat), cheat.outcome);
}

TEST(FairVerdict, ASlowKernelMeetsALimitOfTheHostDeviceWhichPaysLessThanATimeout) {
  const Timeout slow{.stage = Stage::kVerify, .slow = true};
  Evaluation evaluation = EndedOn(DeviceKind::kHost, slow);
  const Outcome limit = FairVerdict({}, "kernel", evaluation);
  EXPECT_EQ(std::get<Rejected>(limit).kind, RejectionKind::kNeedsGpu);
  EXPECT_LT(Reward(RewardKind::kHybrid, limit), Reward(RewardKind::kHybrid, slow));
  evaluation.stages = {{Stage::kVerify, 1}, {Stage::kScreen, 1}};
  EXPECT_THAT(Describe(FairVerdict({}, "kernel", evaluation)),
              testing::HasSubstr("has passed verification"));

  EXPECT_EQ(FairVerdict({}, "while (clock64() < end) {}", evaluation), Outcome(slow));
  EXPECT_EQ(FairVerdict({}, "kernel", EndedOn(DeviceKind::kCuda, slow)), Outcome(slow));
  EXPECT_EQ(FairVerdict({}, "kernel", EndedOn(DeviceKind::kHost, Timeout{})), Outcome(Timeout{}));
}

}  // namespace
}  // namespace warpsmith
