#include "learner/core/learning_rate.h"

#include <gmock/gmock.h>

#include <vector>

namespace warpsmith {
namespace {

using ::testing::DoubleNear;
using ::testing::Pointwise;

void ExpectScales(const Algorithm& algorithm, const std::vector<double>& expected) {
  std::vector<double> scales;
  scales.reserve(expected.size());
  for (size_t done = 0; done < expected.size(); ++done)
    scales.push_back(LearningRateScale(algorithm, done));
  EXPECT_THAT(scales, Pointwise(DoubleNear(1e-12), expected));
}

TEST(LearningRateScale, IsOneByDefault) { ExpectScales({}, {1, 1, 1}); }

TEST(LearningRateScale, WarmsUpWithoutAStepAtZero) {
  ExpectScales({.lr_warmup_steps = 4}, {0.25, 0.5, 0.75, 1, 1, 1});
}

TEST(LearningRateScale, DecaysAfterTheWarmUpAndStaysAtItsFloor) {
  ExpectScales({.lr_warmup_steps = 2,
                .lr_decay = LrDecay::kLinear,
                .lr_decay_steps = 6,
                .min_lr_ratio = 0.2},
               {0.5, 1, 1, 0.8, 0.6, 0.4, 0.2, 0.2});
  ExpectScales({.lr_decay = LrDecay::kCosine, .lr_decay_steps = 3}, {1, 0.75, 0.25, 0, 0});
}

}  // namespace
}  // namespace warpsmith
