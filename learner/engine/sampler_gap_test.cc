#include "learner/engine/sampler_gap.h"

#include <gmock/gmock.h>

namespace warpsmith {
namespace {

TEST(SamplerGap, IgnoresOneSpoiledReply) {
  const auto computed = nlohmann::json::parse("[[-1, -1], null, [-2], [-3]]");
  EXPECT_EQ(SamplerGap(computed, std::vector{-1.F, -1.5F, -40.F, -3.F}), 0.25);
}

TEST(StaleGapGuard, FailsARunWhoseStaleSamplesKeepDifferingTooMuch) {
  StaleGapGuard guard;
  for (int step = 0; step < StaleGapGuard::kStepsToFail; ++step) {
    ASSERT_TRUE(guard.Check());
    guard.Record(0.25, 2, 0.01);
  }
  const Status checked = guard.Check();
  ASSERT_FALSE(checked);
  EXPECT_THAT(checked.error().message, ::testing::HasSubstr("0.25 nats per token at age 2"));
}

TEST(StaleGapGuard, AllowsForTheSamplesAgeAndForSingleLargeGaps) {
  StaleGapGuard older;
  StaleGapGuard spiky;
  for (int step = 0; step < 4 * StaleGapGuard::kStepsToFail; ++step) {
    older.Record(0.25, 3, 0.01);
    spiky.Record(step % StaleGapGuard::kStepsToFail == 0 ? 0.02 : 9, 1, 0.01);
    ASSERT_TRUE(older.Check());
    ASSERT_TRUE(spiky.Check());
  }
}

}  // namespace
}  // namespace warpsmith
