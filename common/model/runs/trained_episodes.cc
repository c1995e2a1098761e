#include "common/model/runs/trained_episodes.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>

#include "common/model/episodes/agent_steps.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/runs/run.h"

namespace warpsmith {

std::vector<TrainedEpisode> BlankTrainedEpisodes(std::span<const Trajectory> batch) {
  std::vector<TrainedEpisode> episodes;
  for (const Trajectory& trajectory : batch) {
    TrainedEpisode episode{.group = trajectory.id.group, .episode = trajectory.id.episode};
    const std::vector<TurnView> all = TurnsOf(trajectory.steps);
    uint32_t index = 0;
    for (const TurnView& sampled : SampledTurnsOf(trajectory.steps)) {
      while (all[index].generation != sampled.generation) ++index;
      TrainedTurn turn{.turn = index, .use = TurnUse::kNoAdvantage};
      if (const Judged* judged = sampled.judged; judged != nullptr &&
                                                 IsRewarded(judged->evaluation.outcome) &&
                                                 std::isfinite(judged->reward))
        turn.reward = judged->reward;
      episode.turns.push_back(turn);
    }
    episodes.push_back(std::move(episode));
  }
  return episodes;
}

std::string WhyNoGradient(const CheckpointDurable& step, Objective objective) {
  constexpr const char* kEqualRewards =
      "no turn has an advantage, because each group's rewards are equal or masked";
  const auto count = [&](Fate fate) {
    return std::ranges::count(step.consumed, fate, &ConsumedTrajectory::fate);
  };
  if (step.report.replaced_groups > 0 && count(Fate::kTrained) == 0) return kEqualRewards;
  if (!step.consumed.empty() && count(Fate::kTrained) == 0)
    return fmt::format("all episodes were discarded ({} stale, {} dropped)", count(Fate::kStale),
                       count(Fate::kDropped));
  if (step.trained.empty()) return "";
  std::map<TurnUse, int64_t> uses;
  for (const TrainedEpisode& episode : step.trained)
    for (const TrainedTurn& turn : episode.turns) {
      // A critic learns from a turn whose advantage is zero.
      if (turn.use == TurnUse::kTrained && (turn.advantage != 0 || HasCritic(objective))) return "";
      ++uses[turn.use];
    }
  std::string why;
  const auto add = [&](TurnUse use, const char* what) {
    if (uses[use] > 0) why += fmt::format("{}{} {}", why.empty() ? "" : ", ", uses[use], what);
  };
  add(TurnUse::kTooLong, "too long");
  add(TurnUse::kRejected, "rejected for their sampler gap");
  if (!why.empty()) return "every turn with an advantage was left out (" + why + ")";
  if (Imitates(objective)) return "no reply was good enough to imitate";
  if (uses[TurnUse::kTrained] > 0) return "all advantages are zero";
  return kEqualRewards;
}

}  // namespace warpsmith
