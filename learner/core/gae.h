// Generalized advantage estimation over an episode's generations (Schulman et al., 2016). Pure.
//
// A state is a prompt, and an action is a whole reply. A judged reply earns its reward and
// discounts the future by `algorithm.discount`; a tool call earns nothing and discounts nothing.
// With `algorithm.episode_reward`, only the last reply earns a reward, and none discounts.
//
//   delta_t     = reward_t + discount_t * V_{t+1} - V_t
//   advantage_t = delta_t + discount_t * gae_lambda * advantage_{t+1}
//   target_t    = reward_t + discount_t * target_{t+1}
//
// The critic's target is the Monte Carlo return whatever gae_lambda is, so that an untrained critic
// does not bias it (Yuan et al., "VC-PPO", 2025). Advantages are not normalized, because their
// deviation among similar kernels is timing noise.
#pragma once

#include <span>
#include <vector>

namespace warpsmith {

struct Transition {
  double reward = 0;
  double discount = 0;  // 0 for an episode's last one
};

struct GaeEstimate {
  std::vector<double> advantages, targets;
  double explained_variance = 0;  // 1 - Var(target - V) / Var(target); 0 if the targets are equal
};

// `transitions` holds whole episodes one after the other, and `values` has one V for each.
GaeEstimate EstimateGae(std::span<const Transition> transitions, std::span<const double> values,
                        double lambda);

}  // namespace warpsmith
