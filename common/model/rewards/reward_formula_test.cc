#include "common/model/rewards/reward_formula.h"

#include <gmock/gmock.h>

#include <cmath>

#include "common/base/random.h"
#include "common/model/outcomes/plausible.h"
#include "common/model/rewards/reward.h"

namespace warpsmith {
namespace {

using testing::HasSubstr;

// The two cases have speed-ups of 2 and 8 over eager PyTorch, with lower bounds of half that.
Evaluation TimedTwice() {
  Correct correct{.speedup = 4};
  for (const double speedup : {2.0, 8.0}) {
    correct.measurements.push_back({.speedup = speedup,
                                    .speedup_low = speedup / 2,
                                    .candidate_joules = 1 / speedup,
                                    .baseline_joules = 3});
    correct.measurements.push_back(
        {.baseline = "max-autotune", .speedup = 1.5, .speedup_low = 1.25});
  }
  return {.outcome = correct, .device = {.kind = DeviceKind::kCuda}, .kernel_share = 0.75};
}

double FormulaOr(double otherwise, std::string_view formula, const Evaluation& evaluation) {
  return FormulaValue(formula, evaluation).value_or(otherwise);
}

std::string FormulaProblem(std::string_view formula) {
  const Status checked = CheckRewardFormula(formula);
  return checked ? "none" : checked.error().message;
}

TEST(RewardFormula, ComputesEachFigure) {
  const std::map<std::string, double> expected{{"correct", 1},
                                               {"wrong_output", 0},
                                               {"speedup", 2},
                                               {"measured_speedup", 4},
                                               {"hybrid", 1.25},
                                               {"milestone", 1},
                                               {"speedup_max_autotune", 1.25},
                                               {"measured_speedup_max_autotune", 1.5},
                                               {"has_max_autotune", 1},
                                               {"has_compile", 0},
                                               {"has_graph", 0},
                                               {"has_energy", 1},
                                               {"kernel_share", 0.75},
                                               {"candidate_joules", 0.25},
                                               {"baseline_joules", 3}};
  for (const auto& [name, value] : expected)
    EXPECT_NEAR(FormulaOr(NAN, name, TimedTwice()), value, 1e-12) << name;
}

TEST(RewardFormula, AFailureHasItsOwnFlagAndZeroForEveryMeasuredFigure) {
  for (const std::string& name : RewardFigureNames()) {
    const double expected = name == "timeout" ? 1 : name == "milestone" ? -1 : 0;
    EXPECT_EQ(FormulaOr(NAN, name, {.outcome = Timeout{}}), name == "hybrid" ? -0.7 : expected)
        << name;
  }
}

TEST(RewardFormula, FollowsTheArithmeticOfC) {
  const std::map<std::string, double> expected{{"1 + 2 * 3 / 4", 2.5},
                                               {"1e-1 + .5 - 2E+0", -1.4},
                                               {"-2 * -3 + !0 + 7 % 4", 10},
                                               {"1 < 2 && 2 <= 1 ? 5 : 0 || 3 ? 6 : 7", 6},
                                               {"clamp(9, 1, 3) + min(4, 2, 5) + max(1, 2)", 7},
                                               {"pow(2, 3) + sqrt(4) + abs(-1) + log2(8)", 14},
                                               {"log(exp(2)) + tanh(0)", 2},
                                               {"correct ? 1 : 1 / 0", 1}};
  for (const auto& [formula, value] : expected)
    EXPECT_NEAR(FormulaOr(NAN, formula, TimedTwice()), value, 1e-12) << formula;
}

TEST(RewardFormula, ABadFormulaIsRefusedWithItsPosition) {
  const std::map<std::string, std::pair<int, std::string>> expected{
      {"correct ? spedup : 0", {11, "there is no figure `spedup`"}},
      {"1 + ln(speedup)", {5, "there is no function `ln`"}},
      {"1 + min(speedup)", {5, "min takes 2 or more arguments, not 1"}},
      {"correct ? 1", {12, "a ':' is missing"}},
      {"(1 + 2", {7, "a ')' is missing"}},
      {"speedup ^ 2", {9, "unexpected '^'"}},
      {"2 * 1.2.3", {5, "`1.2.3` is not a finite decimal number"}},
      {"1e999", {1, "not a finite decimal number"}},
      {"correct ? 1 << 2 : 0", {13, "write pow(2, n)"}},
      {"1 + log(speedup)", {5, "log(0) is not finite. The outcome `rejected` needs a value"}},
      {"1 / !violation", {3, "The outcome `violation` needs a value"}}};
  for (const auto& [formula, problem] : expected)
    EXPECT_THAT(FormulaProblem(formula),
                testing::AllOf(HasSubstr("at character " + std::to_string(problem.first) + " "),
                               HasSubstr(problem.second)));
  EXPECT_THAT(FormulaProblem(std::string(2000, '1')), HasSubstr("at most 1024"));
  EXPECT_THAT(FormulaProblem(std::string(100, '(')), HasSubstr("nested more than 32"));
  EXPECT_THAT(FormulaProblem("-1e7"), HasSubstr("exceeds"));
  EXPECT_EQ(FormulaProblem("correct ? log(baseline_joules / candidate_joules) : -1"), "none");
}

TEST(RewardFormula, NeedsWhatItNamesInAnyBranch) {
  EXPECT_EQ(NeedsOfFormula("hybrid + speedup + compile_error").extra, ExtraFigures{});
  EXPECT_TRUE(NeedsOfFormula("hybrid + speedup + compile_error").baselines.empty());
  const FormulaNeeds all = NeedsOfFormula(
      "0 ? baseline_joules * kernel_share : speedup_graph + has_compile + speedup_max_autotune");
  EXPECT_EQ(all.extra, (ExtraFigures{.energy = true, .kernel_share = true, .graph = true}));
  EXPECT_THAT(all.baselines, testing::ElementsAre("compile", "max-autotune"));
}

TEST(RewardFormula, AMissingFigureMasksTheOutcomeUnlessTheFormulaTestsForIt) {
  Evaluation evaluation = TimedTwice();
  std::get<Correct>(evaluation.outcome).measurements[2].candidate_joules.reset();
  const auto after = [&](std::string_view formula) {
    Evaluation masked = evaluation;
    MaskIfFormulaHasNoValue(formula, masked);
    return Describe(masked.outcome);
  };
  EXPECT_THAT(after("has_energy ? 1 / candidate_joules : speedup"), testing::StartsWith("correct"));
  EXPECT_THAT(after("candidate_joules < 1"),
              testing::AllOf(HasSubstr("infrastructure(internal)"),
                             HasSubstr("`candidate_joules` was not measured")));
  evaluation.device.kind = DeviceKind::kHost;
  EXPECT_THAT(after("candidate_joules < 1"), HasSubstr("infrastructure(bad_task)"));
  EXPECT_THAT(after("has_energy + speedup_compile"), HasSubstr("infrastructure(internal)"));
  EXPECT_THAT(after("pow(measured_speedup, 20)"), HasSubstr("infrastructure(internal)"));
}

TEST(RewardFormula, RandomFormulasGiveABoundedValueOrAnError) {
  std::vector<std::string> leaves = RewardFigureNames();
  leaves.insert(leaves.end(), {"0", "1e300", "1e-300", "-1", "(", "?", "\xff"});
  const std::vector<std::string> forms{"(A / B)",   "(A * B)", "(A - B)",     "(A % B)",
                                       "pow(A, B)", "log(A)",  "(A ? B : 1)", "exp(A)"};
  Random random(47);
  int values = 0;
  for (int trial = 0; trial < 2000; ++trial) {
    std::string formula = "A";
    for (int depth = 0; formula.find_first_of("AB") != std::string::npos; ++depth) {
      const auto& parts = depth < 3 ? forms : leaves;
      formula.replace(formula.find_first_of("AB"), 1, parts[random.Below(parts.size())]);
    }
    const Result<double> value = FormulaValue(formula, TimedTwice());
    values += value ? 1 : 0;
    EXPECT_LE(std::abs(value.value_or(0)), kMaxFormulaReward) << formula;
  }
  EXPECT_GT(values, 200);
  EXPECT_LT(values, 1800);
}

TEST(RewardFormula, TheCoordinatorRefusesAnyOtherReward) {
  const std::string formula = "speedup + kernel_share";
  Judged judged{TimedTwice(), 2.75, kRewardVersion};
  EXPECT_TRUE(CheckReward(judged, RewardKind::kHybrid, formula));
  judged.reward = Reward(RewardKind::kHybrid, judged.evaluation.outcome);
  EXPECT_FALSE(CheckReward(judged, RewardKind::kHybrid, formula));
  judged.reward_version = 1;
  EXPECT_FALSE(CheckReward(judged, RewardKind::kHybrid, formula));
  judged.evaluation.kernel_share.reset();
  EXPECT_FALSE(CheckReward(judged, RewardKind::kHybrid, formula));
}

}  // namespace
}  // namespace warpsmith
