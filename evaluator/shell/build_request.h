// The requests that an evaluator sends to python/src/warpsmith/baselines/build_server.py.
#pragma once

#include <filesystem>

#include "common/wire/json.h"
#include "schema/device.h"

namespace warpsmith {

// Returns the request that compiles `order` into `result`. The build runs in a sandbox, because
// the reference may be a tenant's. It autotunes on `device` and holds that GPU's lock, because
// another GPU may belong to a trainer. `own_locks` is the argument of DeviceLockStem.
[[nodiscard]] Json BuildRequest(const Json& order, const std::filesystem::path& result,
                                const DeviceFacts& device, const std::filesystem::path& own_locks);

}  // namespace warpsmith
