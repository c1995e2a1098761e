// What work may claim of the cluster beside that of others (docs/operations.md). Pure.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"
#include "schema/run.h"

namespace warpsmith {

constexpr const char* kDefaultTenant = "default";  // who names none
constexpr uint32_t kMostWeight = 100;  // more says nothing that a minimum does not say better

// Whose work it is.
std::string TenantOf(const Claim& claim);

// kInvalidInput names the field and what to write instead.
Status CheckTenant(std::string_view tenant);
Status CheckClaim(const Claim& claim);

}  // namespace warpsmith
