#include "tools/warpsmith/evaluation/versus.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>

namespace warpsmith {
namespace {

const Case kSmall{CaseRole::kTrain, {{"n", 64}}}, kLarge{CaseRole::kHoldout, {{"n", 4096}}};

// `half`: of the interval, as a share.
Measurement Timed(const Case& of, double speedup, double half, double noise = 0.002) {
  return {.timed_case = of,
          .speedup = speedup,
          .speedup_low = speedup / (1 + half),
          .speedup_high = speedup * (1 + half),
          .noise = noise};
}

Evaluation CorrectWith(std::vector<Measurement> measurements) {
  Evaluation evaluation;
  evaluation.outcome = Correct{.measurements = std::move(measurements)};
  return evaluation;
}

TEST(Versus, WhatCannotBeComparedIsNot) {
  const Evaluation timed = CorrectWith({Timed(kSmall, 2, 0.01)});
  Evaluation wrong = timed, elsewhere = timed;
  wrong.outcome = WrongOutput{};
  elsewhere.device.name = "another one";
  EXPECT_FALSE(Compared(timed, wrong));
  EXPECT_FALSE(Compared(wrong, timed));
  EXPECT_FALSE(Compared(timed, elsewhere));
  EXPECT_FALSE(Compared(timed, CorrectWith({}))) << "only verified";
  EXPECT_FALSE(Compared(timed, CorrectWith({Timed(kLarge, 2, 0.01)}))) << "another case";
}

TEST(Versus, TheIntervalHoldsTheDoubtsOfBothAndShrinksWithTheNumberOfCases) {
  const auto one =
      Compared(CorrectWith({Timed(kSmall, 2, 0.03)}), CorrectWith({Timed(kSmall, 3, 0.04)}));
  ASSERT_TRUE(one);
  EXPECT_NEAR(one->speedup, 1.5, 1e-9);
  EXPECT_NEAR(std::log(one->high / one->speedup), std::hypot(std::log(1.03), std::log(1.04)), 1e-9);
  EXPECT_NEAR(std::log(one->speedup / one->low), std::hypot(std::log(1.03), std::log(1.04)), 1e-9);
  const auto two = Compared(CorrectWith({Timed(kSmall, 2, 0.03), Timed(kLarge, 1, 0.03)}),
                            CorrectWith({Timed(kSmall, 3, 0.04), Timed(kLarge, 1.5, 0.04)}));
  EXPECT_NEAR(std::log(two->high / 1.5), std::log(one->high / 1.5) / std::sqrt(2), 1e-9);
}

TEST(Versus, WhoeverIsFasterComesFirstAndATieIsSaid) {
  const Evaluation slow = CorrectWith({Timed(kSmall, 2, 0.01)}),
                   fast = CorrectWith({Timed(kSmall, 3, 0.01)}),
                   same = CorrectWith({Timed(kSmall, 2.01, 0.01)}),
                   noisy = CorrectWith({Timed(kSmall, 3, 0.01, 0.2)});
  EXPECT_EQ(
      Sentence(*Compared(slow, fast), "a", "b"),
      "b is faster: 1.500x the speed of a (95 % interval 1.479 to 1.521, noise margin 1.0 %)");
  EXPECT_EQ(
      Sentence(*Compared(fast, slow), "a", "b"),
      "a is faster: 1.500x the speed of b (95 % interval 1.479 to 1.521, noise margin 1.0 %)");
  EXPECT_THAT(Sentence(*Compared(slow, same), "a", "b"),
              testing::StartsWith("tie: b measured 1.005x the speed of a ("));
  EXPECT_THAT(Sentence(*Compared(same, slow), "a", "b"),
              testing::StartsWith("tie: a measured 1.005x the speed of b ("));
  EXPECT_THAT(Sentence(*Compared(slow, noisy), "a", "b"),
              testing::HasSubstr("noise margin 60.0 %"));
  EXPECT_EQ(Compared(slow, noisy)->comparison, Comparison::kTie);
}

}  // namespace
}  // namespace warpsmith
