// Classifies a client's requests by the rights that they need. Pure.
#pragma once

#include "schema/client.h"

namespace warpsmith {

// Returns whether the request only reads runs, jobs and the cluster's state.
[[nodiscard]] bool IsQuery(const ClientRequest& request);

// Returns whether the request changes the work of others.
[[nodiscard]] bool IsForOperators(const ClientRequest& request);

}  // namespace warpsmith
