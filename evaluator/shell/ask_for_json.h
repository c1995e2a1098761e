// Exchanges JSON objects with the children that build baselines.
#pragma once

#include <cstdint>
#include <stop_token>

#include "common/runtime/line_process.h"
#include "common/wire/json.h"

namespace warpsmith {

// Starts the child if necessary, and returns its reply. A reply with the member `error` is a
// kInternal failure. Unless `memory_bytes` is 0, a process group that exceeds it during the request
// is killed, and the result is kExhausted.
[[nodiscard]] Result<Json> AskForJson(LineProcess& child, const Json& request, Duration limit,
                                      const std::stop_token& stop, uint64_t memory_bytes = 0);

}  // namespace warpsmith
