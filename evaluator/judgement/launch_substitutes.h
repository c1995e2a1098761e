// Lists what could replace a launch if its kernel computed nothing. Pure.
#pragma once

#include <cstddef>
#include <vector>

#include "schema/plan.h"

namespace warpsmith {

// Returns the copies that an identity kernel could perform in place of step `launch`: one for each
// pair of its pointer arguments whose destination is writable. The number of copies is bounded.
[[nodiscard]] std::vector<ResolvedLaunch> CopiesInPlaceOf(const ResolvedPlan& plan, size_t launch);

// Returns whether a timed step is the solution's own work. It is if it launches a kernel, or calls
// cuBLASLt or cuDNN with a fused activation, for which PyTorch's modules take another pass.
[[nodiscard]] bool IsOwnWork(const ResolvedLaunch& step);

// Returns the steps that may do as well as one of own work: copies for a launch, and for a fused
// call the same call without its activation.
[[nodiscard]] std::vector<ResolvedLaunch> SubstitutesFor(const ResolvedPlan& plan, size_t step);

}  // namespace warpsmith
