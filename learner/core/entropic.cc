#include "learner/core/entropic.h"

#include <algorithm>
#include <cmath>
#include <numbers>

namespace warpsmith {
namespace {

constexpr int kBetaBisections = 60;

// Returns N * q.
std::vector<double> TiltedWeights(std::span<const double> returns, double beta) {
  const double best = std::ranges::max(returns);
  std::vector<double> weights;
  double sum = 0;
  for (const double value : returns) sum += weights.emplace_back(std::exp(beta * (value - best)));
  for (double& weight : weights) weight *= static_cast<double>(weights.size()) / sum;
  return weights;
}

double DivergenceFromUniform(const std::vector<double>& weights) {
  double sum = 0;
  for (const double weight : weights) sum += weight > 0 ? weight * std::log(weight) : 0;
  return sum / static_cast<double>(weights.size());
}

}  // namespace

std::vector<double> EntropicAdvantages(std::span<const double> returns) {
  double low = 0, high = kMaxEntropicBeta;
  for (int i = 0; i < kBetaBisections; ++i) {
    const double middle = (low + high) / 2;
    (DivergenceFromUniform(TiltedWeights(returns, middle)) < std::numbers::ln2 ? low : high) =
        middle;
  }
  std::vector<double> advantages = TiltedWeights(returns, high);
  for (double& advantage : advantages) advantage -= 1;
  return advantages;
}

}  // namespace warpsmith
