// Shows a training run's rates, busy shares and bottleneck.
#pragma once

#include <string>

#include "schema/client.h"

namespace warpsmith {

// Returns indented lines, or nothing if the run has no measured step.
[[nodiscard]] std::string ThroughputSummary(const RunStatus& status);
// Returns such a summary under a heading for each running run.
[[nodiscard]] std::string ThroughputOfRuns(const ClusterStatus& cluster);

}  // namespace warpsmith
