// Divides the room of each model's servers among the runs that sample it, by the rule of shares.h:
// guarantees, then priority classes, then the weights of tenants and of their runs. A sixteenth of
// the room ignores the first two. What a run does not use goes to the others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "coordinator/core/cluster_state.h"

namespace warpsmith {

struct ServerClaim {
  size_t rank = 0;  // A lower one is served first.
  std::string tenant = {};
  double tenant_weight = 1;
  double weight = 1;
  double demand = 0;  // The run would keep so many requests open. It may be infinite.
};

// Returns the requests that one of the claims gets if it asks for all of the room.
[[nodiscard]] double RoomOfClaim(double room, std::span<const ServerClaim> claims, size_t own);

[[nodiscard]] bool HasLeasedEpisodes(const ClusterState& state, const TrainingRun& run);

// Gives every live run of a trained model its ClusterRoom, once a worker has reported that model.
// It also applies server_turns.h.
void ShareServers(ClusterState& state);

// Stores a worker's report, and shares the servers again if their room has changed.
void RecordServerLoad(ClusterState& state, const ServerLoad& load);

}  // namespace warpsmith
