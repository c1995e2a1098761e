// Makes the variants of a kernel's source for `--sweep NAME=A,B,C`. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

constexpr size_t kMaxVariantsPerCommand = 16;

struct SourceVariant {
  std::string settings;  // An example is "TILE=8 WARPS=4".
  std::string source;
};

// Returns a variant for each combination of values, or the source alone if there is no sweep.
// Every definition of NAME whose value is one number is replaced: `#define NAME 4`, `NAME = 4` in
// C++ or Python, and `NAME: 4` in a plan. kInvalidInput: a sweep is malformed, its name has no
// such definition, or there are too many variants.
[[nodiscard]] Result<std::vector<SourceVariant>> SweepVariants(const std::string& source,
                                                               std::span<const std::string> sweeps);

}  // namespace warpsmith
