#include "learner/core/gae.h"

#include <gmock/gmock.h>

#include "common/base/random.h"

namespace warpsmith {
namespace {

using ::testing::DoubleEq;
using ::testing::ElementsAre;

TEST(Gae, FollowsTheFormulaAndKeepsEpisodesApart) {
  const std::vector<Transition> transitions = {{0, 1}, {-1, 0.5}, {2, 0}, {1, 0}};
  const GaeEstimate estimate = EstimateGae(transitions, std::vector<double>{0.5, 0, 1, 4}, 0.5);
  EXPECT_THAT(estimate.targets, ElementsAre(0, 0, 2, 1));
  EXPECT_THAT(estimate.advantages, ElementsAre(DoubleEq(-0.625), DoubleEq(-0.25), 1, -3));
}

TEST(Gae, WithLambdaOneIsTheReturnLessTheValueAndAnExactCriticLeavesNoAdvantage) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    Random random(seed);
    const auto draw = [&] { return static_cast<double>(random.Below(1000)) / 1000; };
    std::vector<Transition> transitions(20);
    std::vector<double> values(20);
    for (size_t t = 0; t < 20; ++t) {
      transitions[t] = {draw(), t % 4 == 3 ? 0 : draw()};
      values[t] = draw();
    }
    const GaeEstimate estimate = EstimateGae(transitions, values, 1);
    const GaeEstimate exact = EstimateGae(transitions, estimate.targets, draw());
    for (size_t t = 0; t < 20; ++t) {
      ASSERT_NEAR(estimate.advantages[t], estimate.targets[t] - values[t], 1e-12);
      ASSERT_NEAR(exact.advantages[t], 0, 1e-12);
    }
    EXPECT_EQ(exact.explained_variance, 1);
  }
}

}  // namespace
}  // namespace warpsmith
