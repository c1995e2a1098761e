// Finds the optional parts that this installation lacks (common/model/devices/worker_parts.h).
#pragma once

#include <vector>

#include "schema/device.h"
#include "worker/shell/config.h"

namespace warpsmith {

// Probes each part without importing PyTorch or compiling, and logs each missing one.
[[nodiscard]] std::vector<MissingPart> FindMissingParts(const WorkerConfig& config,
                                                        DeviceKind kind);

}  // namespace warpsmith
