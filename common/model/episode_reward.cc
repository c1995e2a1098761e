#include "common/model/episode_reward.h"

#include <cmath>
#include <map>
#include <string>

#include "common/model/outcome.h"
#include "common/model/same_kernel.h"

namespace warpsmith {

std::vector<std::optional<TurnReward>> RewardsOfTurns(std::span<const TurnView> turns,
                                                      bool caps_repeats) {
  std::vector<std::optional<TurnReward>> rewards;
  std::map<std::string, double> first_rewards;  // The key is a kernel's significant text.
  for (const TurnView& turn : turns) {
    if (turn.judged == nullptr) continue;
    std::optional<TurnReward>& entry = rewards.emplace_back();
    const Outcome& outcome = turn.judged->evaluation.outcome;
    double reward = turn.judged->reward;
    if (!IsRewarded(outcome) || !std::isfinite(reward)) continue;
    const std::string& source = CandidateOf(*turn.generation);
    if (caps_repeats && IsCorrect(outcome) && !source.empty())
      reward =
          std::min(reward, first_rewards.emplace(SignificantText(source), reward).first->second);
    entry = TurnReward{.reward = reward, .cheated = HasCheated(*turn.judged)};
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
