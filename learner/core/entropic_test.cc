#include "learner/core/entropic.h"

#include <gmock/gmock.h>

#include <cmath>
#include <numbers>

#include "common/base/random.h"

namespace warpsmith {
namespace {

TEST(Entropic, WeightsAreLn2FromUniformCenteredAndInTheOrderOfTheReturns) {
  Random random(3);
  for (int trial = 0; trial < 200; ++trial) {
    std::vector<double> returns(8 + random.Below(57));
    for (double& value : returns) value = 2 * random.Uniform() - 1;
    std::ranges::sort(returns);
    const std::vector<double> advantages = EntropicAdvantages(returns);
    double sum = 0, divergence = 0;
    for (const double advantage : advantages) {
      sum += advantage;
      divergence += advantage > -1 ? (advantage + 1) * std::log(advantage + 1) : 0;
    }
    EXPECT_NEAR(sum, 0, 1e-9);
    EXPECT_NEAR(divergence / static_cast<double>(returns.size()), std::numbers::ln2, 1e-6);
    EXPECT_TRUE(std::ranges::is_sorted(advantages));
  }
}

TEST(Entropic, SmallGroupsAndHugeReturnsStayBounded) {
  EXPECT_THAT(EntropicAdvantages(std::vector{-1e300, 1e300}), testing::ElementsAre(-1, 1));
}

TEST(Entropic, TimingNoiseGetsLittleWeight) {
  EXPECT_THAT(EntropicAdvantages(std::vector{1.0, 1.0001, 1.0002, 1.0}),
              testing::Each(testing::DoubleNear(0, 0.03)));
}

}  // namespace
}  // namespace warpsmith
