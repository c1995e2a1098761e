#include "common/model/validation_estimates.h"

#include <cmath>
#include <optional>
#include <vector>

#include "common/model/baselines.h"

namespace warpsmith {
namespace {

std::optional<ScoreFigure> RoundFigure(const std::optional<ScoreEstimate>& estimate,
                                       double at = 0) {
  if (!estimate) return std::nullopt;
  return ScoreFigure{
      .at = at, .value = estimate->value, .low = estimate->low, .high = estimate->high};
}

}  // namespace

void RoundTotals::Add(const ValidationSample& sample) {
  if (sample.outcome == "infrastructure") return;
  ++evaluations_;
  TaskTotals& task = tasks_[sample.task];
  task.reward.Add(sample.reward);
  task.correct.Add(sample.outcome == "correct" ? 1 : 0);
  task.fast.Add(sample.speedup > fast_threshold_ ? 1 : 0);
  task.fast_compile.Add(sample.speedup_compile > fast_threshold_ ? 1 : 0);
  if (sample.speedup > 0) task.log_speedup.Add(std::log(sample.speedup));
  if (sample.speedup_compile > 0) task.log_speedup_compile.Add(std::log(sample.speedup_compile));
  if (const double faster = SpeedupOverFaster(sample.speedup, sample.speedup_compile); faster > 0)
    task.log_speedup_faster.Add(std::log(faster));
}

ValidationEstimates RoundTotals::Estimates(const RoundTotals& first) const {
  const auto by_task = [&](ProblemSum TaskTotals::*member) {
    std::vector<ProblemSum> sums;
    sums.reserve(tasks_.size());
    for (const auto& [id, task] : tasks_) sums.push_back(task.*member);
    return sums;
  };
  ValidationEstimates estimates{
      .mean_reward = RoundFigure(ClusteredMean(by_task(&TaskTotals::reward))),
      .correct_rate = RoundFigure(ClusteredRate(by_task(&TaskTotals::correct))),
      .fast_p = RoundFigure(ClusteredRate(by_task(&TaskTotals::fast)), fast_threshold_),
      .speedup = RoundFigure(ClusteredGeometricMean(by_task(&TaskTotals::log_speedup))),
      .speedup_compile =
          RoundFigure(ClusteredGeometricMean(by_task(&TaskTotals::log_speedup_compile))),
      .speedup_faster =
          RoundFigure(ClusteredGeometricMean(by_task(&TaskTotals::log_speedup_faster)))};
  if (estimates.speedup_compile)
    estimates.fast_p_compile =
        RoundFigure(ClusteredRate(by_task(&TaskTotals::fast_compile)), fast_threshold_);
  std::vector<ProblemSum> log_gains;
  for (const auto& [id, task] : tasks_) {
    estimates.compile_timed_evaluations += static_cast<int64_t>(task.log_speedup_compile.count);
    const auto earlier = first.tasks_.find(id);
    if (earlier == first.tasks_.end()) continue;
    const ProblemSum& before = earlier->second.log_speedup;
    const ProblemSum& after = task.log_speedup;
    if (before.count > 0 && after.count > 0)
      log_gains.push_back({.sum = after.sum / after.count - before.sum / before.count, .count = 1});
  }
  estimates.gain = RoundFigure(ClusteredGeometricMean(log_gains));
  estimates.gain_tasks = static_cast<int64_t>(log_gains.size());
  return estimates;
}

}  // namespace warpsmith
