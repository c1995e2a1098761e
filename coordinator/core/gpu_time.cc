#include "coordinator/core/gpu_time.h"

#include <algorithm>

namespace warpsmith {

void GpuTime::Count(const std::string& tenant, const Evaluation& evaluation) {
  constexpr double kLongestStageMs = 86'400'000;  // A larger figure, or NaN, is a worker's error.
  if (evaluation.device.kind != DeviceKind::kCuda) return;
  for (const StageTime& stage : evaluation.stages) {
    if (stage.stage == Stage::kCompile || !(stage.ms > 0) || stage.ms > kLongestStageMs) continue;
    seconds_[tenant] += stage.ms / 1000;
    changed_.insert(tenant);
  }
}

std::vector<GpuTimeCounted> GpuTime::TakeChanges() {
  std::vector<GpuTimeCounted> changes;
  for (const std::string& tenant : std::exchange(changed_, {}))
    changes.push_back({tenant, seconds_.at(tenant)});
  return changes;
}

void GpuTime::AddTo(std::vector<TenantStatus>& tenants) const {
  for (const auto& [name, seconds] : seconds_) {
    auto tenant = std::ranges::lower_bound(tenants, name, {}, &TenantStatus::name);
    if (tenant == tenants.end() || tenant->name != name)
      tenant = tenants.insert(tenant, {.name = name});
    tenant->gpu_hours = seconds / 3600;
  }
}

}  // namespace warpsmith
