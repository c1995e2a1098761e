// Starts the oracle for the filters of `warpsmith synthesize` that execute references.
#pragma once

#include <span>
#include <vector>

#include "common/base/result.h"
#include "common/suite/filter.h"

namespace warpsmith {

// Returns one verdict per request. The oracle uses all cores. An error includes its messages.
[[nodiscard]] Result<std::vector<synthesis::FilterVerdict>> RunExecutedFilters(
    std::span<const synthesis::FilterRequest> requests);

}  // namespace warpsmith
