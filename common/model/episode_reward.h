// The reward of a whole episode, by the name in `algorithm.episode_reward`. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <numeric>
#include <span>
#include <string_view>

#include "common/base/check.h"

namespace warpsmith {

constexpr std::array<std::string_view, 3> kEpisodeRewards = {"best", "last", "mean"};

// `turns` holds the turns' rewards in order, and at least one. An empty name means `best`.
[[nodiscard]] inline double EpisodeReward(std::string_view name, std::span<const double> turns) {
  CHECK(!turns.empty(), "an episode with a reward has a rewarded turn");
  if (name == "last") return turns.back();
  if (name == "mean")
    return std::accumulate(turns.begin(), turns.end(), 0.0) / static_cast<double>(turns.size());
  return std::ranges::max(turns);
}

}  // namespace warpsmith
