// warpsmith pause, resume, priority and quota: how a cluster is shared, while it works.
#include <fmt/format.h>

#include "common/base/parse.h"
#include "common/client/client.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/sharing.h"

namespace warpsmith {
namespace {

Result<int> Change(const std::string& coordinator, const ClientRequest& request) {
  ASSIGN_OR_RETURN(auto client, Client::Connect(coordinator));
  ASSIGN_OR_RETURN(const auto status, client.Ask<RunStatus>(request));
  return PrintResult(Summary(status));
}

// A number, or "none"; nothing where nothing was said.
Result<std::optional<int64_t>> Limit(const std::string& flag, const std::string& text) {
  if (text.empty()) return std::nullopt;
  if (text == "none") return kNoLimit;
  const auto number = ParseWhole<int64_t>(text);
  if (number && *number >= 0 && *number < kNoLimit) return number;
  return Fail(ErrorCode::kInvalidInput,
              fmt::format("{}: '{}' is neither a number nor none", flag, text));
}

}  // namespace

Result<int> RunPause(const PauseOptions& options) {
  return Change(options.coordinator, PauseRun{RunId(options.run), true});
}

Result<int> RunResume(const PauseOptions& options) {
  return Change(options.coordinator, PauseRun{RunId(options.run), false});
}

Result<int> RunPriority(const PriorityOptions& options) {
  const auto priority = ParseWord<Priority>(options.priority);
  if (!priority)
    return Fail(ErrorCode::kInvalidInput,
                "a priority is low, normal or high, not " + options.priority);
  return Change(options.coordinator, SetPriority{RunId(options.run), *priority});
}

Result<int> RunQuota(const QuotaOptions& options) {
  SetQuota change{.tenant = options.tenant, .weight = options.weight, .minimum = options.minimum};
  ASSIGN_OR_RETURN(change.cap, Limit("--cap", options.cap));
  ASSIGN_OR_RETURN(change.evaluations, Limit("--evaluations", options.evaluations));
  change.max_priority = ParseWord<Priority>(options.max_priority);
  const bool changes = change != SetQuota{.tenant = options.tenant};
  if (changes && options.tenant.empty())
    return Fail(ErrorCode::kInvalidInput, "name the tenant whose quota to set");
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  std::vector<TenantStatus> tenants;
  if (changes) {
    ASSIGN_OR_RETURN(auto tenant, client.Ask<TenantStatus>(change));
    tenants.push_back(std::move(tenant));
  } else {
    ASSIGN_OR_RETURN(auto cluster, client.Ask<ClusterStatus>(GetCluster{}));
    for (TenantStatus& tenant : cluster.tenants)
      if (options.tenant.empty() || tenant.name == options.tenant)
        tenants.push_back(std::move(tenant));
    if (tenants.empty())
      return Fail(ErrorCode::kNotFound, options.tenant.empty()
                                            ? "no tenant has submitted work yet"
                                            : "no work and no quota of tenant " + options.tenant);
  }
  return PrintResult(ShowTenants(tenants));
}

}  // namespace warpsmith
