#include "learner/core/shared_rewards.h"

#include <map>
#include <utility>

#include "common/model/rewards/episode_reward.h"

namespace warpsmith {
namespace {

void WriteSharedRewards(std::span<const TurnScore> scores, Steps& steps) {
  std::map<const Judged*, double> rewards;
  auto score = scores.begin();
  for (const TurnView& turn : TurnsOf(steps)) {
    if (turn.judged == nullptr) continue;
    if (!score->masked) rewards[turn.judged] = score->reward;
    ++score;
  }
  for (Step& step : steps)
    if (auto* judged = std::get_if<Judged>(&step); judged != nullptr && rewards.contains(judged))
      judged->reward = rewards.at(judged);
}

}  // namespace

void ShareRewardsInGroup(std::span<std::vector<TurnScore>> group) {
  std::map<std::pair<uint64_t, bool>, std::vector<TurnScore*>> copies;
  for (std::vector<TurnScore>& episode : group)
    for (TurnScore& turn : episode)
      if (turn.kernel != 0) copies[{turn.kernel, turn.cheated}].push_back(&turn);
  for (const auto& [kernel, turns] : copies) {
    // Unlike a sum, a running mean of equal rewards has no rounding error.
    double mean = 0;
    double count = 0;
    for (const TurnScore* turn : turns) mean += (turn->reward - mean) / ++count;
    for (TurnScore* turn : turns) turn->reward = mean;
  }
}

void ShareRewardsInBatch(std::span<Trajectory> batch) {
  std::map<GroupId, std::vector<Trajectory*>> groups;
  for (Trajectory& episode : batch) groups[episode.id.group].push_back(&episode);
  for (const auto& [id, episodes] : groups) {
    std::vector<std::vector<TurnScore>> scores;
    for (const Trajectory* episode : episodes) scores.push_back(ScoresOfEpisode(*episode));
    ShareRewardsInGroup(scores);
    for (size_t i = 0; i < episodes.size(); ++i) WriteSharedRewards(scores[i], episodes[i]->steps);
  }
}

}  // namespace warpsmith
