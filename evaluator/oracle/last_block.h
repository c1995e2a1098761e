// Verifies a sample of a case that is too large for the host device to run in full.
#pragma once

#include <optional>

#include "evaluator/oracle/bench.h"

namespace warpsmith {

// Runs all steps before the plan's last kernel, and then only the last block of that kernel. The
// elements that this block changes are compared with the reference. The result is nothing if they
// cannot tell: the block changes no output, or other blocks may add to its elements.
[[nodiscard]] std::optional<Ending> VerifyLastBlock(Bench& bench, const Case& judged,
                                                    ResolvedPlan plan);

}  // namespace warpsmith
