// Adds up how long each tenant's evaluations have occupied GPUs. Pure.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/core/record.h"

namespace warpsmith {

class GpuTime {
 public:
  explicit GpuTime(std::map<std::string, double> seconds) : seconds_(std::move(seconds)) {}

  // Counts the stages that hold the device, which are all but the compilation.
  void Count(const std::string& tenant, const Evaluation& evaluation);
  [[nodiscard]] std::vector<GpuTimeCounted> TakeChanges();
  // Fills in the hours, and appends the tenants that have no quota or work at present.
  void AddTo(std::vector<TenantStatus>& tenants) const;

 private:
  std::map<std::string, double> seconds_;
  std::set<std::string> changed_;
};

}  // namespace warpsmith
