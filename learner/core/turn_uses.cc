#include "learner/core/turn_uses.h"

#include <algorithm>

#include "common/model/episodes/agent_steps.h"
#include "common/model/rewards/episode_reward.h"
#include "common/model/runs/trained_episodes.h"

namespace warpsmith {

std::vector<TrainedEpisode> UntrainedEpisodes(const Algorithm& algorithm,
                                              std::span<const Trajectory> batch) {
  std::vector<TrainedEpisode> episodes = BlankTrainedEpisodes(batch);
  const bool by_episode = !algorithm.episode_reward.empty();
  for (size_t i = 0; i < batch.size(); ++i) {
    const std::vector<TurnReward> rewards =
        UnmaskedRewards(RewardsOfTurns(SampledTurnsOf(batch[i].steps), by_episode));
    size_t next = 0;
    for (TrainedTurn& turn : episodes[i].turns)
      if (turn.reward && next < rewards.size())
        turn.reward =
            by_episode ? EpisodeReward(algorithm.episode_reward, rewards) : rewards[next++].reward;
  }
  return episodes;
}

void RecordUse(TurnUse use, std::span<const TokenSequence> sequences,
               std::span<TrainedEpisode> episodes) {
  if (episodes.empty()) return;
  for (const TokenSequence& sequence : sequences)
    for (const TokenSample& sample : sequence.samples) {
      TrainedTurn& turn = episodes[sequence.episode].turns.at(sample.turn);
      turn.use = use;
      turn.advantage = use == TurnUse::kTrained ? sample.advantage : 0;
    }
}

std::vector<std::string> TasksWithUse(TurnUse use, std::span<const Trajectory> batch,
                                      std::span<const TrainedEpisode> episodes) {
  std::vector<std::string> tasks;
  for (size_t i = 0; i < episodes.size(); ++i)
    if (std::ranges::count(episodes[i].turns, use, &TrainedTurn::use) > 0)
      tasks.push_back(batch[i].task.value());
  return tasks;
}

}  // namespace warpsmith
