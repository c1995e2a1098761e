// How work shares a cluster, and what it waits for, as people read it on a terminal. Pure.
#pragma once

#include <string>
#include <vector>

#include "schema/client.h"
#include "tools/warpsmith/commands.h"

namespace warpsmith {

Claim ClaimOf(const ClaimOptions& options);
// "high, tenant vision, weight 2"; empty: as work is that says nothing of it.
std::string ClaimText(const Claim& claim);

// How it is with a run or a job, and every reason why it gets no further, with what would change
// it.
std::string ExplainRun(const RunStatus& run);
std::string ExplainJob(const JobStatus& job);

// A row a tenant.
std::string ShowTenants(const std::vector<TenantStatus>& tenants);

}  // namespace warpsmith
