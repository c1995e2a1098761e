#include "tools/warpsmith/terminal/headline.h"

#include <algorithm>

#include "tools/warpsmith/terminal/progress.h"

namespace warpsmith {

std::optional<GetBest> HeadlineRequest(const RunStatus& run) {
  if (!HasEnded(run.state) || run.best_speedup <= 0) return std::nullopt;
  if (run.best_is_confirmed) return GetBest{.run = run.run, .task = run.best_task};
  return GetBest{.run = run.run, .if_confirmed = true};
}

std::optional<Headline> HeadlineOf(const BestTable& best) {
  std::optional<Headline> headline;
  for (const BestRow& row : best.rows) {
    const Correct* confirmed = row.confirmation ? TimedOf(*row.confirmation) : nullptr;
    if (confirmed == nullptr || (headline && headline->speedup >= confirmed->speedup)) continue;
    const std::string& baseline = confirmed->measurements.front().baseline;
    headline = Headline{.task = row.task,
                        .speedup = confirmed->speedup,
                        .interval = RangeOver(*confirmed, baseline),
                        .comparison = Together(MeasurementsAgainst(*confirmed, baseline))};
  }
  return headline;
}

const Correct* TimedOf(const Evaluation& evaluation) {
  const auto* correct = std::get_if<Correct>(&evaluation.outcome);
  return correct && !correct->measurements.empty() ? correct : nullptr;
}

std::string Together(const std::vector<Measurement>& measurements) {
  const auto first = measurements.front().comparison;
  return std::ranges::all_of(measurements, [&](const auto& m) { return m.comparison == first; })
             ? ToString(first)
             : "mixed";
}

}  // namespace warpsmith
