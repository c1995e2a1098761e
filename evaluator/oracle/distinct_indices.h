// Draws indices without repeats, at a cost that does not depend on their bound.
#pragma once

#include <cstdint>

#include "common/base/result.h"
#include "evaluator/oracle/values.h"

namespace warpsmith {

// Input number `input` holds groups of `count` integers from 0 to bound - count. This turns each
// group into distinct integers below the bound, in an order that depends on the seed.
[[nodiscard]] Status MakeDistinct(const Values& inputs, size_t input, int64_t count, uint64_t seed);

}  // namespace warpsmith
