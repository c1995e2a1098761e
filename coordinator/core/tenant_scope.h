// Confines a client that is bound to a tenant to that tenant's work. Another tenant's run or job
// looks like one that does not exist. An empty tenant means an unbound client, which sees all.
// Pure.
#pragma once

#include <optional>
#include <string>

#include "coordinator/core/cluster_state.h"

namespace warpsmith {

// Rewrites the request so that it acts as the tenant, or returns its refusal. The store applies
// QueryStore::tenant to the requests that it answers. A new kind of request does not compile until
// it has a rule here.
[[nodiscard]] std::optional<RequestFailed> ConfineRequest(const std::string& tenant,
                                                          const ClusterState& state,
                                                          ClientRequest& request);

}  // namespace warpsmith
