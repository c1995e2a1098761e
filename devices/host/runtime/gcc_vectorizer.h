// Vectorizes a kernel across its threads: adjacent values of threadIdx.x run in the lanes of one
// vector, as they run in a warp on a GPU. The result is warpsmith_vector of shim/entry.h.
//
// That function starts as one thread with all calls inlined, and gets the usual memory checks.
// gcc_simd_lowering.h normalizes it, gcc_simd_analysis.h classifies its values, and
// gcc_simd_control.h emits the new body. Where that is impossible or would be slower, the function
// returns 0, and the runtime uses the scalar loop.
//
// Each lane does its thread's operations in their order, so a kernel without races keeps its bits.
#pragma once

union tree_node;

void RegisterVectorizer(const char* plugin);

// Returns whether the function is a kernel's vector entry.
[[nodiscard]] bool IsVectorEntry(tree_node* function);
