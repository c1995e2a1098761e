// Reads a run's finished episodes with their rewards, advantages and fates. The advantages are in
// the stored report of the step that consumed an episode.
#pragma once

#include "coordinator/shell/database.h"
#include "schema/client.h"

namespace warpsmith {

// `state` is that of the request's run.
[[nodiscard]] Result<ClientReply> ReadTrainingSamples(Database& database,
                                                      const GetTrainingSamples& request,
                                                      RunState state);

}  // namespace warpsmith
