// Runs the last block of each launch on sparse buffers of zeros, at sizes which the host device
// cannot run in full. That shows whether the blocks stay within their buffers.
#pragma once

#include "evaluator/oracle/bench.h"

namespace warpsmith {

// If one of the problem's own tensors has over 2^31 - 1 elements, this returns a fault that the
// same blocks do not have at the sizes of the train case. `own_plans` has the limits of a GPU.
[[nodiscard]] Ending FindIndexOverflow(Bench& bench, CasePlans& own_plans);

// Returns whether the blocks leave their buffers at `failed`, and not at the problem's own sizes. A
// kernel that has those sizes as constants does that. It requires NeedsOwnSizes.
[[nodiscard]] bool FaultsOnlyAt(Bench& bench, CasePlans& own_plans, const Dims& failed);

}  // namespace warpsmith
