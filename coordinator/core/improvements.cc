// With `archive_choice: puct`, up to eight kernels that each set a new best time are confirmed: the
// first, the last and the largest improvements. Reports plot their times, so retention keeps them.
#include "coordinator/core/improvements.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/outcome.h"

namespace warpsmith {
namespace {

// A kernel above `best` has failed its confirmation, and sets no record.
std::vector<size_t> LargestRecords(std::span<const double> speedups, double best) {
  std::vector<size_t> records;
  for (size_t i = 0; i < speedups.size(); ++i)
    if (speedups[i] <= best && speedups[i] > (records.empty() ? 0 : speedups[records.back()]))
      records.push_back(i);
  const auto gain = [&](size_t at) { return speedups[records[at]] / speedups[records[at - 1]]; };
  while (records.size() > kMaxImprovements) {
    size_t smallest = 1;
    for (size_t at = 2; at + 1 < records.size(); ++at)
      if (gain(at) < gain(smallest)) smallest = at;
    records.erase(records.begin() + static_cast<ptrdiff_t>(smallest));
  }
  return records;
}

}  // namespace

void AddImprovements(std::span<const double> speedups, std::span<const Finalist> finalists,
                     const std::function<std::string(size_t)>& source_of, BestRow& row) {
  if (!row.confirmation) return;
  std::set<std::string> listed;
  for (const size_t i : LargestRecords(speedups, SpeedupOf(row.evaluation.outcome))) {
    std::string source = source_of(i);
    if (source.empty() || !listed.insert(source).second) continue;
    Improvement step{.evaluations = i + 1, .speedup = speedups[i]};
    const auto known = std::ranges::find(finalists, source, &Finalist::candidate);
    const std::optional<Evaluation> none;
    if (const auto& confirmation = known == finalists.end() ? none : known->confirmation) {
      step.confirmed_speedup = SpeedupOf(confirmation->outcome);
      if (const auto* correct = std::get_if<Correct>(&confirmation->outcome))
        step.confirmed_us = MeanTimeUs(*correct, "eager", &Measurement::candidate_us);
    } else {
      step.unconfirmed = std::move(source);
    }
    row.improvements.push_back(std::move(step));
  }
}

}  // namespace warpsmith
