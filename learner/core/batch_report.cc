#include "learner/core/batch_report.h"

#include <cmath>

#include "common/model/outcome.h"

namespace warpsmith {

StepReport ReportOfBatch(std::span<const Trajectory> batch, uint64_t step) {
  double rewarded = 0;
  double rewards = 0;
  double correct = 0;
  double measured = 0;
  double speedups = 0;
  double behind = 0;
  for (const Trajectory& trajectory : batch) {
    for (const Step& one : trajectory.steps) {
      const auto* judged = std::get_if<Judged>(&one);
      if (judged == nullptr || !std::isfinite(judged->reward)) continue;
      const Outcome& outcome = judged->evaluation.outcome;
      if (!IsRewarded(outcome)) continue;
      ++rewarded;
      rewards += judged->reward;
      correct += IsCorrect(outcome) ? 1 : 0;
      if (SpeedupOf(outcome) <= 0) continue;
      ++measured;
      speedups += SpeedupOf(outcome);
    }
    behind += static_cast<double>(step) - static_cast<double>(Summarize(trajectory).oldest.step);
  }
  const auto mean = [](double sum, double count) { return count > 0 ? sum / count : 0; };
  return {.episodes = static_cast<int32_t>(batch.size()),
          .mean_reward = mean(rewards, rewarded),
          .pass_rate = mean(correct, rewarded),
          .mean_speedup = mean(speedups, measured),
          .mean_staleness = mean(behind, static_cast<double>(batch.size()))};
}

}  // namespace warpsmith
