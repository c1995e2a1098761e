#include "common/model/runs/claim.h"

#include <algorithm>

#include "common/model/devices/device_filter.h"

namespace warpsmith {

std::string TenantOf(const Claim& claim) {
  return claim.tenant.empty() ? kDefaultTenant : claim.tenant;
}

Status CheckTenant(std::string_view tenant) {
  const bool plain = std::ranges::all_of(tenant, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  });
  if (plain && !tenant.empty() && tenant.size() <= 64 && tenant[0] != '-') return {};
  return Fail(ErrorCode::kInvalidInput,
              "tenant: write 1 to 64 letters, digits, '_', '.' and '-', as vision-team");
}

Status CheckClaim(const Claim& claim) {
  if (!claim.tenant.empty()) RETURN_IF_ERROR(CheckTenant(claim.tenant));
  RETURN_IF_ERROR(CheckFilter(claim.needs));
  if (claim.weight >= 1 && claim.weight <= kMostWeight) return {};
  return Fail(ErrorCode::kInvalidInput, "weight: " + std::to_string(claim.weight) +
                                            " is not in 1 to " + std::to_string(kMostWeight));
}

}  // namespace warpsmith
