#include "learner/core/learning_rate.h"

#include <algorithm>
#include <cmath>
#include <numbers>

namespace warpsmith {

double LearningRateScale(const Algorithm& algorithm, uint64_t done) {
  const auto steps = static_cast<double>(done);
  const double warmup = algorithm.lr_warmup_steps;
  if (steps < warmup) return (steps + 1) / warmup;
  if (algorithm.lr_decay == LrDecay::kConstant) return 1;
  const double progress = std::min(1.0, (steps - warmup) / (algorithm.lr_decay_steps - warmup));
  const double left = algorithm.lr_decay == LrDecay::kLinear
                          ? 1 - progress
                          : (1 + std::cos(std::numbers::pi * progress)) / 2;
  return std::lerp(algorithm.min_lr_ratio, 1.0, left);
}

}  // namespace warpsmith
