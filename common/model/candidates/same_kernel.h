// Recognizes a copy of a kernel. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace warpsmith {

// Returns whether two sources differ only in white space and in comments other than a launch plan.
// Indentation counts in Python. A kernel with renamed variables counts as another one.
[[nodiscard]] bool IsSameKernel(std::string_view a, std::string_view b);

// Returns the part of a source that IsSameKernel compares. White space after a word becomes
// `space`.
[[nodiscard]] std::string SignificantText(std::string_view source, std::string_view space = "");

// Returns a digest of that part, which is the same on every machine. It is 0 for an empty part.
[[nodiscard]] uint64_t KernelDigest(std::string_view source);

}  // namespace warpsmith
