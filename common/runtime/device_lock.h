// A lock per GPU that keeps training and sampling off it during an evaluation, because foreign
// kernels would distort the timing. The evaluator and the builds of baselines hold it exclusively.
// The training engine and the embedded server hold it shared
// (engine/warpsmith_engine/device_lock.py).
//
// It is two files under flock(2), so a process that dies releases it. A process holds UUID.gate
// while it waits for UUID.lock. Without the gate, overlapping shared holders could starve the
// evaluator.
#pragma once

#include <functional>
#include <string>

#include "common/base/result.h"
#include "common/base/unique_fd.h"

namespace warpsmith {

// Names the folder of the lock files. `warpsmith up` sets it when it has a list of models.
constexpr const char* kDeviceLocksVariable = "WARPSMITH_DEVICE_LOCKS";

// Returns the path of a GPU's lock files without their suffix. They are in the variable's folder,
// or in `own_folder` if it is unset. The result is empty without a folder or without `uuid`.
[[nodiscard]] std::string DeviceLockStem(const std::string& uuid, const std::string& own_folder);

// Returns a descriptor that holds the exclusive lock until it is closed. It is empty, and nothing
// is locked, if `stem` is empty. `wait` is called between attempts; if it returns false, the result
// is kUnavailable.
[[nodiscard]] Result<UniqueFd> LockDevice(const std::string& stem,
                                          const std::function<bool()>& wait);

}  // namespace warpsmith
