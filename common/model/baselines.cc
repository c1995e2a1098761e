#include "common/model/baselines.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "common/model/outcome.h"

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

}  // namespace warpsmith
