// What a finished tool call says about its kernel. Pure.
#pragma once

#include "schema/trajectory.h"

namespace warpsmith {

// Returns whether the call found a fault. Its kernel is then wrong, whatever other calls found.
// The calls of `compile` in releases up to 0.5 lack `inconclusive`.
[[nodiscard]] inline bool Refutes(const ToolCall& call) {
  return !call.correct && !call.failed && !call.inconclusive && call.name != "compile";
}

}  // namespace warpsmith
