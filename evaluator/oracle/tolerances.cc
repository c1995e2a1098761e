#include "evaluator/oracle/tolerances.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <string>

#include "common/model/tensors/dtype.h"
#include "common/wire/json.h"

namespace warpsmith {
namespace {

struct WorkloadTolerance {
  double rtol = 0;
  double atol = 0;
};

// The importer lists the tolerances in the binding if they differ, and gives the output the
// loosest. An output with another one has had it replaced by the user.
std::optional<WorkloadTolerance> ToleranceOfWorkload(const Task& task, const OutputSpec& spec,
                                                     const Dims& dims) {
  if (!task.problem) return std::nullopt;
  const Json binding = ParseJson(task.problem->binding);
  if (!binding.contains("tolerances")) return std::nullopt;
  std::optional<WorkloadTolerance> own;
  WorkloadTolerance loosest;
  for (const Json& entry : binding["tolerances"]) {
    const auto has_number = [&](const char* name) {
      return entry.contains(name) && entry[name].is_number();
    };
    if (!has_number("rtol") || !has_number("atol") || !entry.contains("dims")) continue;
    const WorkloadTolerance listed{entry["rtol"].get<double>(), entry["atol"].get<double>()};
    loosest = {std::max(loosest.rtol, listed.rtol), std::max(loosest.atol, listed.atol)};
    const auto has_size = [&](const auto& dim) {
      return entry["dims"].contains(dim.first) && entry["dims"][dim.first] == dim.second;
    };
    if (std::ranges::all_of(dims, has_size)) own = listed;
  }
  return spec.rtol == loosest.rtol && spec.atol == loosest.atol ? own : std::nullopt;
}

}  // namespace

void CapTolerances(const Task& task, std::span<const double> means, CaseBounds& bounds) {
  constexpr double kMostOfSpread = 0.25;
  bounds.atol_factor.assign(task.outputs.size(), 1);
  for (size_t i = 0; i < task.outputs.size(); ++i) {
    const OutputSpec& spec = task.outputs[i];
    const double atol = spec.atol.value_or(0), rms = bounds.expected_rms[i];
    if (spec.compare != CompareKind::kValue || atol <= 0 || rms <= 0) continue;
    const double spread = std::isfinite(means[i])
                              ? std::sqrt(std::max(0.0, (rms * rms) - (means[i] * means[i])))
                              : rms;
    const double least_rtol = SizeOf(spec.dtype) >= 4 ? kImportedRtol : spec.rtol;
    const double factor = kMostOfSpread * spread / (atol + (spec.rtol * rms));
    bounds.atol_factor[i] = std::min(1.0, std::max(factor, least_rtol * rms / atol));
  }
}

OutputSpec ScaledOutput(const Task& task, const CaseBounds& bounds, size_t output) {
  OutputSpec spec = task.outputs[output];
  if (!spec.atol || bounds.atol_factor.empty()) return spec;
  const double factor = bounds.atol_factor[output];
  *spec.atol *= factor;
  if (factor < 1 && SizeOf(spec.dtype) >= 4)
    spec.rtol = std::min(spec.rtol, std::max(kImportedRtol, spec.rtol * factor));
  return spec;
}

OutputSpec ToleratedOutput(const Task& task, const CaseBounds& bounds, size_t output) {
  OutputSpec spec = ScaledOutput(task, bounds, output);
  // Another project's protocol fixes the tolerance. The allowance for PyTorch's own error remains.
  if (task.protocol != Protocol::kWarpsmith) return spec;
  if (!bounds.tf32 || spec.compare != CompareKind::kValue || !IsFloating(spec.dtype) ||
      spec.rtol >= kTf32Rtol)
    return spec;
  spec.rtol = kTf32Rtol;
  if (spec.atol) spec.atol = std::max(*spec.atol, kTf32Rtol * bounds.expected_rms[output]);
  return spec;
}

OutputSpec ToleratedOutput(const Task& task, const CaseBounds& bounds, size_t output,
                           const Dims& dims) {
  OutputSpec spec = ToleratedOutput(task, bounds, output);
  const auto own = ToleranceOfWorkload(task, task.outputs[output], dims);
  if (!own || !spec.atol || bounds.tf32) return spec;
  const double growth = bounds.atol_factor.empty() ? 1 : std::max(1.0, bounds.atol_factor[output]);
  spec.rtol = std::min(spec.rtol, own->rtol);
  spec.atol = std::min(*spec.atol, own->atol * growth);
  return spec;
}

}  // namespace warpsmith
