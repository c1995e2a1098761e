#include "common/model/outcomes/baselines.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "common/model/outcomes/outcome.h"

namespace warpsmith {

Status CheckBaselines(std::span<const std::string> names) {
  for (const std::string& name : names)
    if (std::ranges::find(kCompiledBaselines, name) == kCompiledBaselines.end())
      return Fail(ErrorCode::kInvalidInput, fmt::format("baselines: '{}' is not one of {}", name,
                                                        fmt::join(kCompiledBaselines, ", ")));
  return {};
}

double SpeedupOverCompile(const Outcome& outcome) {
  const auto* correct = std::get_if<Correct>(&outcome);
  const double speedup = correct != nullptr ? SpeedupOver(*correct, kCompileBaseline) : 0;
  return std::isfinite(speedup) ? speedup : 0;
}

double MeanTimeUs(const Correct& correct, std::string_view baseline, double Measurement::*time) {
  double logs = 0, cases = 0;
  for (const Measurement& measurement : correct.measurements) {
    if (measurement.baseline != baseline) continue;
    logs += std::log(measurement.*time);
    ++cases;
  }
  const double mean = cases > 0 ? std::exp(logs / cases) : 0;
  return std::isfinite(mean) ? mean : 0;
}

}  // namespace warpsmith
