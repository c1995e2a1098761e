#include "learner/core/batch_report.h"

#include <algorithm>

#include "common/model/rewards/episode_reward.h"

namespace warpsmith {
namespace {

double MeanOrZero(double sum, double count) { return count > 0 ? sum / count : 0; }

}  // namespace

StepReport ReportOfBatch(std::span<const Trajectory> batch, uint64_t step) {
  double behind = 0;
  uint64_t oldest_step = step;
  for (const Trajectory& trajectory : batch) {
    const uint64_t sampled_at = Summarize(trajectory).oldest.step;
    behind += static_cast<double>(step) - static_cast<double>(sampled_at);
    oldest_step = std::min(oldest_step, sampled_at);
  }
  StepReport report{.episodes = static_cast<int32_t>(batch.size()),
                    .mean_staleness = MeanOrZero(behind, static_cast<double>(batch.size())),
                    .max_staleness = static_cast<uint32_t>(step - oldest_step)};
  IncludeDroppedTurns(batch, {}, report);
  return report;
}

void IncludeDroppedTurns(std::span<const Trajectory> batch, std::span<const DroppedEpisode> dropped,
                         StepReport& report) {
  std::vector<TurnScore> turns;
  for (const DroppedEpisode& episode : dropped)
    turns.insert(turns.end(), episode.turns.begin(), episode.turns.end());
  for (const Trajectory& trajectory : batch)
    for (TurnScore& turn : ScoresOfEpisode(trajectory)) turns.push_back(std::move(turn));
  double rewarded = 0;
  double rewards = 0;
  double correct = 0;
  double measured = 0;
  double speedups = 0;
  for (const TurnScore& turn : turns) {
    if (turn.masked) continue;
    ++rewarded;
    rewards += turn.reward;
    correct += turn.correct ? 1 : 0;
    if (turn.speedup <= 0) continue;
    ++measured;
    speedups += turn.speedup;
  }
  report.rewarded_turns = static_cast<int32_t>(rewarded);
  report.mean_reward = MeanOrZero(rewards, rewarded);
  report.pass_rate = MeanOrZero(correct, rewarded);
  report.mean_speedup = MeanOrZero(speedups, measured);
}

}  // namespace warpsmith
