// Compares the host device's vectorizable float functions with libm's double functions.
#pragma once

#include <gtest/gtest.h>

#include <span>
#include <string>
#include <vector>

namespace warpsmith {

struct VectorFunction {
  std::string call;  // This CUDA expression reads the floats `a` and `b`.
  // This is the largest distance from the correctly rounded result, as the CUDA programming guide
  // documents it.
  int max_ulps;
  double (*exact)(double a, double b);
};

[[nodiscard]] std::vector<VectorFunction> UnaryFunctions();
[[nodiscard]] std::vector<VectorFunction> Powers();

// Returns CUDA source with one function `loop_<index>` per call, and a kernel `k` that runs one of
// them per block.
[[nodiscard]] std::string LoopsSource(std::span<const std::string> calls);

// Expects each function's results to be within its error, to have the special values of the exact
// function, and to have the same bits in a loop and in a scalar call. `a` and `b` have one size.
void ExpectDocumentedResults(std::span<const VectorFunction> functions, const std::vector<float>& a,
                             const std::vector<float>& b);

}  // namespace warpsmith
