// Reads a number from the environment.
#pragma once

#include <cstdint>

#include "common/base/result.h"

namespace warpsmith {

// Returns 0 if the variable is unset or empty. `expected` describes its values in an error.
[[nodiscard]] Result<int32_t> IntegerVariable(const char* name, int32_t least, int32_t most,
                                              const char* expected);

}  // namespace warpsmith
