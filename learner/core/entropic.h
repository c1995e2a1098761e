// The entropic advantage of Yuksekgonul et al., "Learning to Discover at Test Time"
// (github.com/test-time-training/discover). It maximizes log E[exp(beta * return)], which
// approaches the best return instead of the mean. Pure.
//
//   q_i = exp(beta * g_i) / sum of exp(beta * g),   advantage_i = N * q_i - 1
//
// Each group gets the beta at which q is ln 2 nats away from the uniform distribution. The paper
// leaves sample i out of the sum, which is unbounded in a small group. Here, advantages lie in
// [-1, N - 1] and sum to 0.
#pragma once

#include <span>
#include <vector>

namespace warpsmith {

// At this beta, 1.4 % more speed multiplies a weight by e under the hybrid reward. A larger one
// would give timing noise among equal kernels the full weight.
constexpr double kMaxEntropicBeta = 200;

// `returns` has at least one finite value.
[[nodiscard]] std::vector<double> EntropicAdvantages(std::span<const double> returns);

}  // namespace warpsmith
