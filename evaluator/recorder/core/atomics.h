// Tells whether a candidate's device code may use atomic operations. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace warpsmith {

// `code` is preprocessed CUDA or Triton's IR. The answer errs toward true, because inline assembly
// and CUTLASS can hide an atomic operation.
[[nodiscard]] inline bool MayUseAtomics(std::string_view code) {
  constexpr std::array<std::string_view, 8> kSigns = {
      "atomic",           "Atomic", "asm", "ptx", "cutlass", "cute", "reduce_update_async",
      "descriptor_reduce"};
  return std::ranges::any_of(
      kSigns, [&](std::string_view sign) { return code.find(sign) != std::string_view::npos; });
}

}  // namespace warpsmith
