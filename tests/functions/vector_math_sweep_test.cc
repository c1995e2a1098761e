// Checks the host device's vectorizable float functions at evenly spaced bit patterns.
#include <gtest/gtest.h>

#include <bit>
#include <cstdint>
#include <vector>

#include "tests/functions/vector_math.h"

namespace warpsmith {
namespace {

TEST(VectorMathSweep, FunctionsAreWithinTheirDocumentedErrors) {
  constexpr uint64_t kStride = 251;  // A prime stride varies the low bits.
  constexpr uint64_t kPart = uint64_t{1} << 27;
  for (uint64_t begin = 0; begin < uint64_t{1} << 32 && !HasFailure(); begin += kPart) {
    std::vector<float> a;
    for (uint64_t bits = begin; bits < begin + kPart; bits += kStride)
      a.push_back(std::bit_cast<float>(static_cast<uint32_t>(bits)));
    ExpectDocumentedResults(UnaryFunctions(), a, a);
  }
}

}  // namespace
}  // namespace warpsmith
