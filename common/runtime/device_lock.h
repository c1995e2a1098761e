// A lock per GPU that keeps training and sampling off it during an evaluation, because foreign
// kernels would distort the timing. The evaluator holds it exclusively. The training engine and the
// embedded server hold it shared (engine/warpsmith_engine/device_lock.py).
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

// Returns a descriptor that holds the exclusive lock until it is closed. It is empty, and nothing
// is locked, if the variable is unset or `uuid` is empty. `wait` is called between attempts; if it
// returns false, the result is kUnavailable.
[[nodiscard]] Result<UniqueFd> LockDevice(const std::string& uuid,
                                          const std::function<bool()>& wait);

}  // namespace warpsmith
