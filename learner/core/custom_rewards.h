// The rewards and advantages that a run's Python function gives to a batch. Pure.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "common/model/episodes/trajectory.h"

namespace warpsmith {

// Each list has an entry for each evaluation of the episode, or is empty if the function set none.
struct CustomScores {
  std::vector<std::optional<double>> rewards;
  std::vector<std::optional<double>> advantages;
};

// Replaces the rewards of the evaluations, so that every estimator and objective uses the new ones.
// `scores` has an entry for each episode.
void ReplaceRewards(std::span<const CustomScores> scores, std::span<Trajectory> batch);

}  // namespace warpsmith
