#include "coordinator/core/gpu_time.h"

#include <algorithm>

#include "common/model/devices/device_time.h"

namespace warpsmith {

void GpuTime::Count(const std::string& tenant, const Evaluation& evaluation) {
  const double seconds = DeviceSecondsOf(evaluation);
  if (evaluation.device.kind != DeviceKind::kCuda || seconds == 0) return;
  seconds_[tenant] += seconds;
  changed_.insert(tenant);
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
