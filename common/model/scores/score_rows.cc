#include "common/model/scores/score_rows.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace warpsmith {
namespace {

std::optional<ScoreFigure> FigureOf(const std::optional<ScoreEstimate>& estimate, double at = 0) {
  if (!estimate) return std::nullopt;
  return ScoreFigure{
      .at = at, .value = estimate->value, .low = estimate->low, .high = estimate->high};
}

}  // namespace

ScoreRow ScoreRowOf(std::string level, std::span<const ProblemSamples> eager,
                    std::span<const ProblemSamples> compile,
                    std::span<const ProblemSamples> faster) {
  ScoreRow row{.level = std::move(level)};
  for (const ProblemSamples& samples : eager) {
    if (samples.empty()) continue;
    const auto count = static_cast<int64_t>(samples.size());
    row.fewest_samples = row.scored == 0 ? count : std::min(row.fewest_samples, count);
    row.samples += count;
    ++row.scored;
  }
  row.compiled = FigureOf(CompiledRate(eager));
  for (const size_t k : ReportedKs(eager))
    if (const auto figure = FigureOf(PassAtK(eager, k), static_cast<double>(k)))
      row.pass_at_k.push_back(*figure);
  for (const double p : {1.0, 1.2, 2.0})
    if (const auto figure = FigureOf(FastP(eager, p), p)) row.fast_p.push_back(*figure);
  row.eager_speedup = FigureOf(GeometricMeanSpeedup(eager));
  row.compile_speedup = FigureOf(GeometricMeanSpeedup(compile));
  row.faster_speedup = FigureOf(GeometricMeanSpeedup(faster));
  return row;
}

}  // namespace warpsmith
