// Derives from a submission what its workers must have installed.
#pragma once

#include "coordinator/core/cluster_state.h"

namespace warpsmith {

// Adds the parts that the job's candidates need to its claim. If suitable workers are registered
// and all of them lack a part, the job runs without it. Its other candidates then get verdicts, and
// the remaining records name the part.
void RequireParts(const ClusterState& state, SubmitEvaluation& submission);

// Adds the parts that the run's episodes need to its claim, so that the run waits for a worker with
// them. `warpsmith up` starts no better worker later, so there a run is treated like a job.
void RequireParts(const ClusterState& state, RunSpec& spec);

}  // namespace warpsmith
