// Declarations that let g++ parse CUTLASS and CuTe in the host part. The compiler includes this
// header before a source that uses them (evaluator/compiler/cutlass_overlay.h).
#pragma once

#include "cuda.h"
#include "cuda_runtime.h"
#include "warpsmith_device_types.h"

// CUTLASS uses only those parts of libcu++ that the standard library has too.
namespace cuda {
namespace std = ::std;
}

// The device functions of CUTLASS call these intrinsics. Host code never runs them, so they have no
// definition.
void __syncthreads();
void __syncwarp(unsigned int mask = ~0U);
void __threadfence();
int __syncthreads_and(int predicate);
template <typename T>
T __shfl_sync(unsigned int mask, T value, int lane, int width = 32);
template <typename T>
T __shfl_up_sync(unsigned int mask, T value, unsigned int delta, int width = 32);
template <typename T>
T __shfl_down_sync(unsigned int mask, T value, unsigned int delta, int width = 32);
template <typename T>
T __shfl_xor_sync(unsigned int mask, T value, int lanes, int width = 32);
unsigned int __byte_perm(unsigned int low, unsigned int high, unsigned int selector);
int __dp4a(int a, int b, int sum);

namespace cutlass::arch {
int LaneId();
int SmId();
}  // namespace cutlass::arch

namespace nvcuda::wmma {
namespace experimental {
namespace precision {
struct s4;
struct u4;
struct b1;
}  // namespace precision
enum bmmaBitOp { bmmaBitOpXOR = 1 };
enum bmmaAccumulateOp { bmmaAccumulateOpPOPC = 1 };
}  // namespace experimental
void fill_fragment(...);
void load_matrix_sync(...);
void store_matrix_sync(...);
void mma_sync(...);
void bmma_sync(...);
}  // namespace nvcuda::wmma

// Only the host adapter of CUTLASS stores these, and recording does not use it.
using CUlaunchAttribute = cudaLaunchAttribute;

#ifndef cudaOccupancyDisableCachingOverride
#define cudaOccupancyDisableCachingOverride 0x01
#endif
