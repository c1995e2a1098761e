// Turns a sampled episode into its line of replies.jsonl.
#pragma once

#include "common/base/result.h"
#include "common/client/client.h"
#include "common/wire/json.h"
#include "schema/trajectory.h"

namespace warpsmith {

// Returns the members `spent` and `turns`. An agent's episode also has a `transcript`, which lists
// its model calls and its evaluations.
[[nodiscard]] Result<Json> FetchEpisode(Client& client, const TrajectoryId& id, bool has_agent);

}  // namespace warpsmith
