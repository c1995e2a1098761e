#include "evaluator/judgement/step_groups.h"

#include <gmock/gmock.h>

#include <cmath>

#include "evaluator/judgement/evaluation.h"

namespace warpsmith {
namespace {

ResolvedLaunch OperatorStep(const char* name, const std::vector<std::vector<int64_t>>& operands,
                            const std::vector<int64_t>& result) {
  ResolvedLaunch step{.kind = StepKind::kOperatorCall, .call = {.name = name}};
  for (const std::vector<int64_t>& shape : operands)
    step.call.arguments.push_back(
        {.kind = OperatorArgumentKind::kTensor, .tensors = {{.shape = shape}}});
  step.call.results = {{.shape = result}};
  return step;
}

double FlopsOfStep(const ResolvedLaunch& step) {
  return GroupSteps({.launches = {step}}, {}, 8).at(0).profile.flops;
}

TEST(StepGroups, CountsTheArithmeticOfLibrarySteps) {
  EXPECT_EQ(FlopsOfStep(OperatorStep("mm", {{3, 5}, {5, 7}}, {3, 7})), 2 * 3 * 5 * 7);
  EXPECT_EQ(FlopsOfStep(OperatorStep("addmm", {{7}, {3, 5}, {5, 7}}, {3, 7})), 2 * 3 * 5 * 7);
  EXPECT_EQ(FlopsOfStep(OperatorStep("add.Tensor", {{3}, {3}}, {3})), 0);
  ResolvedLaunch convolution = OperatorStep("convolution", {{1, 4, 10}, {4, 4, 3}}, {1, 4, 8});
  EXPECT_EQ(FlopsOfStep(convolution), 2 * 4 * 8 * 4 * 3);
  convolution.call.arguments.push_back({.kind = OperatorArgumentKind::kBoolean, .integers = {1}});
  EXPECT_EQ(FlopsOfStep(convolution), 2 * 4 * 10 * 4 * 3);
}

TEST(StepGroups, MergesRepeatedStepsAndRejectsImpossibleCounts) {
  const ResolvedLaunch small{.arguments = {{.buffer = 0}, {.buffer = 0}}};
  ResolvedLaunch large = small;
  large.grid[0] = 2;
  const ResolvedPlan plan{.buffers = {{.shape = {100}}},
                          .launches = {small, large, {.kind = StepKind::kUpload}, small}};
  const CompiledCandidate code{.kernels = {{.name = "k"}}, .why_scalar = {"a reason"}};
  EXPECT_EQ(GroupSteps(plan, code, 1).size(), 1U);
  std::vector<StepGroup> groups = GroupSteps(plan, code, 8);
  ASSERT_EQ(groups.size(), 2U);
  EXPECT_THAT(groups[0].steps, ::testing::ElementsAre(0, 3));
  EXPECT_EQ(groups[0].profile.bytes, 800);
  EXPECT_EQ(groups[0].profile.why_scalar, "a reason");

  AddCountedWork(std::vector<LaunchWork>{{1, 16, 40}, {NAN, -1, 1e30}}, groups);
  EXPECT_EQ(groups[0].profile.flops, 17);
  EXPECT_EQ(groups[0].profile.bytes, 40);
  EXPECT_FALSE(groups[1].profile.work);
}

TEST(KeepOneCase, NeverSelectsAHoldoutCase) {
  const std::vector<Case> cases{
      {CaseRole::kTrain, {}}, {CaseRole::kHoldout, {}}, {CaseRole::kEdge, {}}};
  const auto verified = [&](uint32_t number) {
    EvaluationSteps steps{.verify = {2, 0, 1}};
    KeepOneCase(cases, number, steps);
    return steps.verify;
  };
  EXPECT_THAT(verified(2), ::testing::ElementsAre(2));
  EXPECT_EQ(verified(0).size(), 3U);
  EXPECT_EQ(verified(3).size(), 3U);
}

}  // namespace
}  // namespace warpsmith
