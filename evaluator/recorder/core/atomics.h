// Tells whether a candidate's device code may use atomic operations. Pure.
//
// Only the operations count. The name of a kernel or a variable cannot change the answer.
#pragma once

#include <string_view>

namespace warpsmith {

// `cuda` is the preprocessed device code that the launched kernels reach. The answer errs toward
// true for CUTLASS and libcu++, whose headers can hide an atomic operation.
[[nodiscard]] bool CudaMayUseAtomics(std::string_view cuda);
[[nodiscard]] bool TritonMayUseAtomics(std::string_view ir);

}  // namespace warpsmith
