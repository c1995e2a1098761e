// Lists what could replace a launch if its kernel computed nothing. Pure.
#pragma once

#include <cstddef>
#include <vector>

#include "schema/plan.h"

namespace warpsmith {

// Returns the copies that an identity kernel could perform in place of step `launch`: one for each
// pair of its pointer arguments whose destination is writable. The number of copies is bounded.
[[nodiscard]] std::vector<ResolvedLaunch> CopiesInPlaceOf(const ResolvedPlan& plan, size_t launch);

}  // namespace warpsmith
