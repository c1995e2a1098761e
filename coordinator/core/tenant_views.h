// What a client that is bound to a tenant sees of shared lists. An empty tenant sees all. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/model/runs/claim.h"
#include "coordinator/core/record.h"

namespace warpsmith {

[[nodiscard]] inline bool TenantSees(const std::string& tenant, const Claim& claim) {
  return tenant.empty() || TenantOf(claim) == tenant;
}

// Returns a name that no other tenant can choose, because a tenant's name has no line break.
[[nodiscard]] inline std::string QualifiedName(const std::string& tenant, const std::string& name) {
  return tenant.empty() ? name : tenant + "\n" + name;
}

[[nodiscard]] inline std::string_view UnqualifiedName(std::string_view name) {
  return name.substr(name.find('\n') + 1);
}

// Returns the tenant of a qualified name, or an empty string if an unbound client chose the name.
[[nodiscard]] inline std::string QualifierOf(const std::string& name) {
  const size_t end = name.find('\n');
  return end == std::string::npos ? "" : name.substr(0, end);
}

// Keeps the newest scores that the tenant sees.
[[nodiscard]] inline ScoreList ScoresFor(const std::string& tenant, ScoreList list) {
  std::erase_if(list.scores,
                [&](const ScoreSummary& one) { return !tenant.empty() && one.tenant != tenant; });
  if (list.scores.size() > kMaxScores) list.scores.resize(kMaxScores);
  return list;
}

// The task that came with another tenant's kernel may be secret too.
[[nodiscard]] inline bool TenantSees(const std::string& tenant, const RankedKernel& kernel) {
  return tenant.empty() || kernel.tenant == tenant;
}

}  // namespace warpsmith
