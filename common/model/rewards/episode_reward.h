// The reward of a whole episode, by the name in `algorithm.episode_reward`. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "common/base/check.h"
#include "common/model/episodes/trajectory.h"

namespace warpsmith {

constexpr std::array<std::string_view, 3> kEpisodeRewards = {"best", "last", "mean"};

struct TurnReward {
  double reward = 0;
  bool cheated = false;
};

// These return a score for each judged turn. A trajectory whose steps were left out has its scores
// with it, or has none if they could not be read.
[[nodiscard]] std::vector<TurnScore> ScoresOfTurns(std::span<const TurnView> turns);
[[nodiscard]] std::vector<TurnScore> ScoresOfEpisode(const Trajectory& episode);

// Returns an entry for each judged turn, which is empty if the turn is masked. With `caps_repeats`,
// a correct kernel earns at most what its first timing in the episode earned. The best of several
// timings of one kernel would otherwise beat a single one.
[[nodiscard]] std::vector<std::optional<TurnReward>> RewardsOfTurns(std::span<const TurnView> turns,
                                                                    bool caps_repeats);
[[nodiscard]] std::vector<std::optional<TurnReward>> RewardsOfScores(
    std::span<const TurnScore> scores, bool caps_repeats);

// Returns the entries of the turns that are not masked.
[[nodiscard]] std::vector<TurnReward> UnmaskedRewards(
    std::span<const std::optional<TurnReward>> turns);

// `turns` holds the turns' rewards in order, and at least one. An empty name means `best`. An
// episode with a cheat gets its lowest reward under every name, so other turns cannot hide a cheat.
[[nodiscard]] inline double EpisodeReward(std::string_view name,
                                          std::span<const TurnReward> turns) {
  CHECK(!turns.empty(), "an episode with a reward has a rewarded turn");
  const auto [lowest, highest] = std::ranges::minmax(turns, {}, &TurnReward::reward);
  if (std::ranges::any_of(turns, &TurnReward::cheated)) return lowest.reward;
  if (name == "last") return turns.back().reward;
  if (name != "mean") return highest.reward;
  double sum = 0;
  for (const TurnReward& turn : turns) sum += turn.reward;
  return sum / static_cast<double>(turns.size());
}

}  // namespace warpsmith
