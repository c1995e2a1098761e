// Brings one thread's code into the form that the vectorizer's analysis expects (gcc_vectorizer.h).
#pragma once

#include "devices/host/runtime/gcc_simd_builder.h"

namespace warpsmith::host {

// Runs before g++ optimizes the inlined code. It helps g++ to turn local arrays of up to four
// elements, such as a vec<float, 4>, into scalars.
void PrepareSmallArrays(function* of);

// Returns false if the function has anything that the vectorizer does not support. Otherwise:
// - Every statement is an assignment, a branch on one boolean, a return, or a call of a const
//   function, of a function that does not return, or of the array bounds check.
// - A load or store moves a scalar through a pointer plus a constant, unless it is a launch value.
// - The code has no critical edge, and is in loop-closed SSA form with preheaders and latches.
[[nodiscard]] bool LowerForVectorization(function* of);

// Returns whether the statement loads a kernel argument, or part of threadIdx, blockIdx, blockDim
// or gridDim.
[[nodiscard]] bool LoadsLaunchValue(const gimple* statement);
[[nodiscard]] bool LoadsThreadX(const gimple* statement);
[[nodiscard]] bool IsThreadIndex(tree variable);

// Returns whether the call may be repeated or reordered across threads.
[[nodiscard]] bool IsVectorizableCall(const gimple* call);

}  // namespace warpsmith::host
