// Divides the room of each model's servers among the runs that sample it.
#pragma once

#include "coordinator/core/cluster_state.h"

namespace warpsmith {

// Gives every live run of a trained model its ClusterRoom, once a worker has reported that model.
void ShareServers(ClusterState& state);

// Stores a worker's report, and shares the servers again if their room has changed.
void RecordServerLoad(ClusterState& state, const ServerLoad& load);

}  // namespace warpsmith
