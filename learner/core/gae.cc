#include "learner/core/gae.h"

#include <algorithm>

#include "common/base/check.h"

namespace warpsmith {
namespace {

double VarianceOf(const std::vector<double>& values) {
  const auto count = static_cast<double>(values.size());
  double mean = 0;
  for (const double value : values) mean += value / count;
  double variance = 0;
  for (const double value : values) variance += (value - mean) * (value - mean) / count;
  return variance;
}

}  // namespace

GaeEstimate EstimateGae(std::span<const Transition> transitions, std::span<const double> values,
                        double lambda) {
  CHECK(transitions.size() == values.size(), "each transition has a value");
  const size_t count = values.size();
  GaeEstimate estimate{std::vector<double>(count), std::vector<double>(count)};
  std::vector<double> errors(count);
  double next_value = 0;
  double advantage = 0;
  double target = 0;
  for (size_t t = count; t-- > 0;) {
    const auto [reward, discount] = transitions[t];
    const double delta = reward + discount * next_value - values[t];
    estimate.advantages[t] = advantage = delta + discount * lambda * advantage;
    estimate.targets[t] = target = reward + discount * target;
    errors[t] = target - values[t];
    next_value = values[t];
  }
  if (count > 0 && std::ranges::min(estimate.targets) < std::ranges::max(estimate.targets))
    estimate.explained_variance = 1 - VarianceOf(errors) / VarianceOf(estimate.targets);
  return estimate;
}

}  // namespace warpsmith
