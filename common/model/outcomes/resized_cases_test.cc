#include "common/model/outcomes/resized_cases.h"

#include <gmock/gmock.h>

#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/plausible.h"
#include "common/model/rewards/reward.h"
#include "common/model/rewards/reward_formula.h"
#include "common/model/testing.h"

namespace warpsmith {
namespace {

Case CaseOfRows(CaseRole role, int64_t rows) { return {role, {{"rows", rows}}}; }

std::vector<Case> ListedRowCases() {
  return {CaseOfRows(CaseRole::kTrain, 64), CaseOfRows(CaseRole::kTrain, 96),
          CaseOfRows(CaseRole::kHoldout, 777), CaseOfRows(CaseRole::kEdge, 7)};
}

// Returns the outcome of a solution that is timed on the train cases of `used`.
Outcome OutcomeOnCases(const std::vector<Case>& used, double speedup, bool times_holdout = false) {
  Correct correct = MeasuredOn({.host_cases = used}, speedup);
  for (Measurement compiled : MeasurementsAgainst(correct, "eager")) {
    compiled.baseline = kCompileBaseline;
    correct.measurements.push_back(compiled);
  }
  Outcome outcome = correct;
  MarkResized(ListedRowCases(), used, times_holdout, outcome);
  return outcome;
}

Outcome OutcomeAtOwnSizes() { return OutcomeOnCases({CaseOfRows(CaseRole::kTrain, 2048)}, 8); }

TEST(ResizedCases, ASpeedupAtOtherSizesIsShownButNotRanked) {
  const Outcome outcome = OutcomeAtOwnSizes();
  EXPECT_EQ(SpeedupOf(outcome), 0);
  EXPECT_EQ(SpeedupOverCompile(outcome), 0);
  EXPECT_EQ(VouchedSpeedup(outcome), 0);
  EXPECT_EQ(SpeedupOf(WithTimingsAtAnySizes(outcome)), 8);
  EXPECT_THAT(Describe(outcome),
              ::testing::ContainsRegex("^correct: 8.000x.*does not count.*: rows=2048$"));
  const Evaluation evaluation{.outcome = outcome};
  EXPECT_TRUE(
      CheckEvaluation(evaluation, {.host_cases = ListedRowCases()}, {&evaluation.device, 1}));
}

TEST(ResizedCases, OnlyTheTimedCasesDecideWhetherASpeedupCounts) {
  std::vector<Case> used = ListedRowCases();
  EXPECT_EQ(ResizedNote(OutcomeOnCases(used, 2)), "");
  used.pop_back();
  EXPECT_EQ(SpeedupOf(OutcomeOnCases(used, 2)), 2);
  EXPECT_THAT(ResizedNote(OutcomeOnCases(used, 2)),
              ::testing::EndsWith("ran on: train rows=64; train rows=96"));
  used.pop_back();
  EXPECT_EQ(SpeedupOf(OutcomeOnCases(used, 2)), 2);
  EXPECT_EQ(SpeedupOf(OutcomeOnCases(used, 2, /*times_holdout=*/true)), 0);
  used.pop_back();
  EXPECT_EQ(SpeedupOf(OutcomeOnCases(used, 2)), 0);
}

TEST(ResizedCases, ASecondResizingKeepsTheCasesThatRan) {
  Outcome outcome = OutcomeAtOwnSizes();
  MarkResized(ListedRowCases(), {CaseOfRows(CaseRole::kTrain, 512)}, false, outcome);
  EXPECT_EQ(outcome, OutcomeAtOwnSizes());
}

TEST(ResizedCases, ChoosingSizesEarnsNoMoreThanTheSlowestKernelOrAFailure) {
  const Outcome resized = OutcomeAtOwnSizes(), slow = OutcomeOnCases(ListedRowCases(), 0.001);
  for (const RewardKind kind : {RewardKind::kMilestone, RewardKind::kHybrid, RewardKind::kSpeedup})
    EXPECT_LE(Reward(kind, resized), Reward(kind, slow)) << ToString(kind);
  EXPECT_GT(Reward(RewardKind::kHybrid, resized), Reward(RewardKind::kHybrid, WrongOutput{}));
  const auto value = [](const char* formula, const Outcome& outcome) {
    return FormulaValue(formula, {.outcome = outcome, .kernel_share = 0.5}).value_or(1e9);
  };
  for (const char* formula : {"correct + measured_speedup", "has_compile ? speedup_compile : 0.5",
                              "correct ? kernel_share : -1"})
    EXPECT_LE(value(formula, resized), value(formula, slow)) << formula;
  // Without a value, the solution would escape its reward by being masked.
  EXPECT_EQ(value("correct ? log(speedup) : -9", resized), -9);
}

}  // namespace
}  // namespace warpsmith
