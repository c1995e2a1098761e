#include "common/model/rewards/episode_reward.h"

#include <cmath>
#include <map>

#include "common/model/candidates/same_kernel.h"
#include "common/model/outcomes/outcome.h"

namespace warpsmith {

std::vector<TurnScore> ScoresOfTurns(std::span<const TurnView> turns) {
  std::vector<TurnScore> scores;
  for (const auto& [generation, judged] : turns) {
    if (judged == nullptr) continue;
    const Outcome& outcome = judged->evaluation.outcome;
    if (!IsRewarded(outcome) || !std::isfinite(judged->reward)) {
      scores.push_back({.masked = true});
      continue;
    }
    scores.push_back({.reward = judged->reward,
                      .speedup = SpeedupOf(outcome),
                      .correct = IsCorrect(outcome),
                      .cheated = HasCheated(*judged),
                      .copies_shown_kernel = generation->copies_shown_kernel,
                      .kernel = IsCorrect(outcome) ? KernelDigest(CandidateOf(*generation)) : 0});
  }
  return scores;
}

std::vector<TurnScore> ScoresOfEpisode(const Trajectory& episode) {
  return episode.left_out ? episode.left_out_scores : ScoresOfTurns(TurnsOf(episode.steps));
}

std::vector<std::optional<TurnReward>> RewardsOfTurns(std::span<const TurnView> turns,
                                                      bool caps_repeats) {
  return RewardsOfScores(ScoresOfTurns(turns), caps_repeats);
}

std::vector<std::optional<TurnReward>> RewardsOfScores(std::span<const TurnScore> scores,
                                                       bool caps_repeats) {
  std::vector<std::optional<TurnReward>> rewards;
  std::map<uint64_t, double> first_rewards;  // by kernel
  for (const TurnScore& score : scores) {
    std::optional<TurnReward>& entry = rewards.emplace_back();
    if (score.masked) continue;
    double reward = score.reward;
    if (caps_repeats && score.kernel != 0)
      reward = std::min(reward, first_rewards.emplace(score.kernel, reward).first->second);
    entry = TurnReward{.reward = reward, .cheated = score.cheated};
  }
  return rewards;
}

std::vector<TurnReward> UnmaskedRewards(std::span<const std::optional<TurnReward>> turns) {
  std::vector<TurnReward> unmasked;
  for (const std::optional<TurnReward>& turn : turns)
    if (turn) unmasked.push_back(*turn);
  return unmasked;
}

}  // namespace warpsmith
