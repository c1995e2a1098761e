// For tests: generates small kernels without races, to compare the vector loop with the scalar one.
#pragma once

#include <cstdint>
#include <string>

namespace warpsmith {

// Returns a kernel with these parameters, for 1 <= cols <= n:
//   const float* x, const int* k, const short* h   4 * n elements each
//   float* y, int* z, char* c                      n, 4 * n and n elements
//   int n, int cols
// It accepts any one-dimensional grid, and processes at most n items.
[[nodiscard]] std::string RandomKernel(const std::string& name, uint32_t seed);

}  // namespace warpsmith
