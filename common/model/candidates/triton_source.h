// Recognizes candidates that are written in Triton. Pure, and linear in the source.
#pragma once

#include <string_view>

namespace warpsmith {

// Returns whether the source is Python that needs Triton. An unused import beside CUDA kernels does
// not count.
[[nodiscard]] bool UsesTriton(std::string_view source);

}  // namespace warpsmith
