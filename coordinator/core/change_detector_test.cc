#include "coordinator/core/change_detector.h"

#include <gmock/gmock.h>

#include <cmath>
#include <vector>

#include "coordinator/core/testing_rollouts.h"

namespace warpsmith {
namespace {

constexpr ChangeRule kRiseOfFivePoints{.offset = 0.05};

GroupMoments EqualGroups(int64_t groups, double value) {
  const auto count = static_cast<double>(groups);
  return {.groups = groups, .sum = count * value, .sum_of_squares = count * value * value};
}

TEST(ChangeDetector, HasTheEvidenceOfTheGTestIfGroupsAreAllOrNothing) {
  const std::vector series = {EqualGroups(30, 0), EqualGroups(10, 1)};
  const auto change = DetectChange(series, kRiseOfFivePoints);
  ASSERT_TRUE(change);
  EXPECT_EQ(change->first, 1U);
  const double g_statistic = -2 * ((30 * std::log(0.75)) + (10 * std::log(0.25)));
  EXPECT_NEAR(change->evidence, g_statistic / ((40.0 + 2) / (39 + 2)), 1e-4);
}

TEST(ChangeDetector, IgnoresASmallChangeHoweverCertainItIs) {
  std::vector series = {EqualGroups(100'000, 0.1), EqualGroups(100'000, 0.14)};
  EXPECT_FALSE(DetectChange(series, kRiseOfFivePoints));
  series[1] = EqualGroups(100'000, 0.16);
  EXPECT_TRUE(DetectChange(series, kRiseOfFivePoints));
}

TEST(ChangeDetector, IgnoresOneBadTaskAmongManyUniformOnes) {
  GroupMoments last = EqualGroups(3, 0.01);
  last += EqualGroups(1, 1);
  EXPECT_FALSE(DetectChange(std::vector{EqualGroups(10'000, 0.01), last}, kRiseOfFivePoints));
  EXPECT_FALSE(
      DetectChange(std::vector{EqualGroups(10'000, 0.01), EqualGroups(1, 1)}, kRiseOfFivePoints));
}

TEST(ChangeDetector, ComparesWithTheBestStretchAndSkipsStepsWithoutGroups) {
  const std::vector series = {EqualGroups(1000, 0), EqualGroups(50, 0.6), GroupMoments{},
                              EqualGroups(50, 0.1), GroupMoments{}};
  const ChangeRule halves{.falls = true, .factor = 0.5};
  const auto change = DetectChange(series, halves);
  ASSERT_TRUE(change);
  EXPECT_EQ(change->first, 3U);
  EXPECT_DOUBLE_EQ(change->before, 0.6);
  EXPECT_DOUBLE_EQ(change->after, 0.1);
  EXPECT_FALSE(DetectChange(series, halves, 4));
}

TEST(ChangeDetector, TreatsAFallingShareAsTheRiseOfItsComplement) {
  int found = 0;
  for (uint64_t seed = 0; seed < 200; ++seed) {
    Random random(seed);
    const double before = random.Uniform();
    const double after = random.Uniform();
    std::vector<GroupMoments> series;
    std::vector<GroupMoments> complement;
    for (int step = 0; step < 12; ++step) {
      const GroupMoments one =
          series.emplace_back(DrawShare({}, step < 8 ? before : after, random));
      const auto groups = static_cast<double>(one.groups);
      complement.push_back({.groups = one.groups,
                            .sum = groups - one.sum,
                            .sum_of_squares = groups - (2 * one.sum) + one.sum_of_squares});
    }
    const auto rise = DetectChange(series, kRiseOfFivePoints);
    const auto fall = DetectChange(complement, {.falls = true, .offset = -0.05});
    ASSERT_EQ(rise.has_value(), fall.has_value()) << seed;
    if (!rise) continue;
    ++found;
    EXPECT_EQ(rise->first, fall->first) << seed;
    EXPECT_NEAR(rise->evidence, fall->evidence, 1e-3) << seed;
  }
  EXPECT_GT(found, 20);
}

TEST(ChangeDetector, DoesNotDependOnTheUnitOfAPositiveQuantity) {
  const ChangeRule rule{.scale = SignalScale::kPositive, .falls = true, .factor = 0.25};
  const auto evidence = [&](double unit) {
    Random random(1);
    std::vector<GroupMoments> series;
    for (const double entropy : {1.0, 1.0, 1.0, 0.1, 0.1})
      series.push_back(DrawRollouts({.entropy = entropy * unit}, random).signals.entropy);
    return DetectChange(series, rule).value_or(SignalChange{}).evidence;
  };
  EXPECT_GT(evidence(1), kMinChangeEvidence);
  EXPECT_NEAR(evidence(0.001), evidence(1), 1e-6);
  EXPECT_TRUE(DetectChange(std::vector{EqualGroups(8, 1), EqualGroups(8, 0)}, rule));
}

}  // namespace
}  // namespace warpsmith
