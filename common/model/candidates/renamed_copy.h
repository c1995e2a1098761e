// Recognizes a copy of a kernel whose own names were changed. Pure.
#pragma once

#include <string_view>

namespace warpsmith {

// Returns whether two sources differ at most as IsSameKernel allows, and in the names that they
// declare. Declarations are recognized without a parser, so a rare form of one can hide a copy. A
// name from a library, such as `expf`, is never exchangeable.
[[nodiscard]] bool IsCopyOfKernel(std::string_view a, std::string_view b);

}  // namespace warpsmith
