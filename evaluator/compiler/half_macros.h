// PyTorch builds extensions with macros that remove operators and conversions from CUDA's half
// types. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/suite/compiler_options.h"

namespace warpsmith {

// Returns those of the macros that neither an option nor a directive of `source` removes.
[[nodiscard]] std::vector<std::string> HalfMacrosOf(std::string_view source,
                                                    const CompilerOptions& options);

// Returns whether the source names one of CUDA's half types, or a conversion to one.
[[nodiscard]] bool UsesCudaHalfTypes(std::string_view source);

}  // namespace warpsmith
