#include "learner/core/group_signals.h"

#include "common/model/rewards/episode_reward.h"
#include "learner/core/advantages.h"
#include "learner/core/shared_rewards.h"

namespace warpsmith {

bool GroupSignals::Judge(const Algorithm& algorithm, std::span<const Trajectory* const> episodes) {
  std::vector<std::vector<TurnScore>> scores;
  for (const Trajectory* episode : episodes)
    if (scores.emplace_back(ScoresOfEpisode(*episode)).empty()) return true;
  ShareRewardsInGroup(scores);
  const Trajectory& first = *episodes.front();
  if (latest_.size() == kKept) latest_.erase(latest_.begin());
  latest_.push_back({first.id.group, first.task, HasAdvantage(algorithm, scores)});
  ++count_;
  return latest_.back().has_gradient;
}

}  // namespace warpsmith
