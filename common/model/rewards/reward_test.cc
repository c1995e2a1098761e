#include "common/model/rewards/reward.h"

#include <gtest/gtest.h>

#include "common/model/devices/worker_parts.h"
#include "common/model/outcomes/unsupported.h"

namespace warpsmith {
namespace {

Outcome CorrectAt(double speedup, Comparison comparison) {
  Measurement m;
  m.speedup = speedup;
  m.speedup_low = speedup * 0.99;
  m.comparison = comparison;
  return Correct{{m}, speedup};
}

TEST(Reward, InfrastructureIsNeverOne) {
  EXPECT_FALSE(IsRewarded(Outcome(Infrastructure{})));
  EXPECT_DEATH(Reward(RewardKind::kHybrid, Infrastructure{}), "never a reward");
}

TEST(Reward, TheLastMilestoneNeedsAWinOverEveryTimedCompiler) {
  auto all = std::get<Correct>(CorrectAt(1.5, Comparison::kFaster));
  all.measurements.resize(3, all.measurements[0]);
  all.measurements[1].baseline = "compile";
  all.measurements[2].baseline = "max-autotune";
  EXPECT_EQ(Reward(RewardKind::kMilestone, all), 3);
  all.measurements[2].speedup_low = 1.04;
  EXPECT_EQ(Reward(RewardKind::kMilestone, all), 2);
  all.measurements.pop_back();
  all.measurements[1].baseline = "max-autotune";
  EXPECT_EQ(Reward(RewardKind::kMilestone, all), 3);
}

TEST(Reward, MilestonesFollowCudaAgent) {
  EXPECT_EQ(Reward(RewardKind::kMilestone, WrongOutput{}), -1);
  EXPECT_EQ(Reward(RewardKind::kMilestone, CorrectAt(0.8, Comparison::kSlower)), 1);
  EXPECT_EQ(Reward(RewardKind::kMilestone, CorrectAt(1.0, Comparison::kTie)), 1);
  EXPECT_EQ(Reward(RewardKind::kMilestone, CorrectAt(1.2, Comparison::kFaster)), 2);

  auto both = std::get<Correct>(CorrectAt(1.5, Comparison::kFaster));
  both.measurements.push_back(both.measurements[0]);
  both.measurements[1].baseline = "compile";
  EXPECT_EQ(Reward(RewardKind::kMilestone, both), 3);
  both.measurements[1].baseline = "graph";
  EXPECT_EQ(Reward(RewardKind::kMilestone, both), 2) << "which no compiler made";
  both.measurements[1].baseline = "compile";
  both.measurements[1].speedup_low = 1.04;
  EXPECT_EQ(Reward(RewardKind::kMilestone, both), 2);
  both.measurements[1].speedup_low = 1.4;
  both.measurements.push_back(both.measurements[0]);
  EXPECT_EQ(Reward(RewardKind::kMilestone, both), 2) << "a case without a figure over the compiler";
}

TEST(Reward, NoisePaysNothingAndNothingJumpsWhereAComparisonIsDecided) {
  const auto at = [](double speedup, double half_width, Comparison comparison) {
    const Measurement m{.speedup = speedup,
                        .speedup_low = speedup - half_width,
                        .speedup_high = speedup + half_width,
                        .comparison = comparison};
    return Reward(RewardKind::kSpeedup, Correct{{m}, speedup});
  };
  EXPECT_GT(at(1.03, 0.01, Comparison::kFaster), at(1.03, 0.05, Comparison::kTie));
  EXPECT_DOUBLE_EQ(at(1.03, 0.02, Comparison::kFaster), at(1.03, 0.02, Comparison::kTie));
  EXPECT_DOUBLE_EQ(Reward(RewardKind::kSpeedup, Correct{.speedup = 1.5}), 1.5)
      << "a record without its measurements";
}

TEST(Reward, HybridOrdersFailuresByHowFarTheyCame) {
  const Outcome ladder[] = {Rejected{"", RejectionKind::kCheat},
                            CompileError{},
                            ResourceError{},
                            DeviceFault{},
                            WrongOutput{},
                            CorrectAt(0.1, Comparison::kSlower),
                            CorrectAt(0.7, Comparison::kSlower),
                            CorrectAt(1, Comparison::kTie),
                            CorrectAt(2, Comparison::kFaster),
                            CorrectAt(4, Comparison::kFaster)};
  for (size_t i = 1; i < std::size(ladder); ++i)
    EXPECT_LT(Reward(RewardKind::kHybrid, ladder[i - 1]), Reward(RewardKind::kHybrid, ladder[i]))
        << OutcomeLabel(ladder[i]);
  EXPECT_DOUBLE_EQ(Reward(RewardKind::kHybrid, CorrectAt(2 / 0.99, Comparison::kFaster)), 1.25);
  EXPECT_DOUBLE_EQ(Reward(RewardKind::kHybrid, CorrectAt(64, Comparison::kFaster)), 2);
}

TEST(Reward, AMistakeOrALimitRanksWithACompileError) {
  const double compile_error = Reward(RewardKind::kHybrid, CompileError{});
  for (const RejectionKind kind : {RejectionKind::kMistake, RejectionKind::kNeedsGpu,
                                   RejectionKind::kNeedsDirect, RejectionKind::kUnsupported})
    EXPECT_EQ(Reward(RewardKind::kHybrid, Rejected{"", kind}), compile_error);
  const Outcome refused = AsSeenInTraining(RefusedSizes("they are small"));
  ASSERT_TRUE(IsRewarded(refused));
  EXPECT_EQ(Reward(RewardKind::kHybrid, refused), compile_error);
}

TEST(Reward, OnlyAFailureThatTheCandidateCannotChooseIsMasked) {
  EXPECT_TRUE(IsRewarded(AsSeenInTraining(MissingPartFailure({kCutlassPart, ""}))));
  EXPECT_TRUE(IsRewarded(AsSeenInTraining(Provoked(InfrastructureKind::kOutOfMemory, ""))));
  EXPECT_FALSE(IsRewarded(AsSeenInTraining(MissingPartFailure({kDirectPart, ""}))));
  EXPECT_FALSE(IsRewarded(AsSeenInTraining(Infrastructure{InfrastructureKind::kOutOfMemory, ""})));
}

TEST(Outcome, DescribesItselfInOneLine) {
  WrongOutputReport report{.output = "y",
                           .failed_case = {CaseRole::kEdge, {{"cols", 4}, {"rows", 3}}},
                           .reason = "value",
                           .wrong_elements = 3,
                           .elements = 12,
                           .first_index = {2, 1},
                           .expected = 0.5,
                           .got = -0.5,
                           .pattern = "last row"};
  EXPECT_EQ(Describe(WrongOutput{report}),
            "wrong_output: 3 of 12 elements of y are wrong (value) for cols=4, rows=3; first at "
            "[2, 1]: expected 0.5, got -0.5; last row");
  EXPECT_EQ(OutcomeLabel(Timeout{Stage::kVerify}), "timeout(verify)");
  EXPECT_EQ(OutcomeLabel(Violation{ViolationKind::kInputModified, "x"}),
            "violation(input_modified)");
  EXPECT_EQ(Describe(CompileError{"line 3: no such name\nmore"}),
            "compile_error: line 3: no such name");
}

}  // namespace
}  // namespace warpsmith
