// Types that only device code uses. The host part needs their names, because they remain in aliases
// and in the signatures of __device__ functions after the bodies are removed. Every device
// library's header includes this one.
#pragma once

#include <stddef.h>

#include "cuda_bf16.h"
#include "cuda_fp16.h"

namespace cooperative_groups {
class thread_group {};
class thread_block : public thread_group {};
class grid_group : public thread_group {};
class cluster_group : public thread_group {};
class coalesced_group : public thread_group {};
template <unsigned int kSize, typename Parent = void>
class thread_block_tile : public thread_group {};
template <typename T>
struct plus {};
template <typename T>
struct less {};
template <typename T>
struct greater {};
}  // namespace cooperative_groups

namespace nvcuda::wmma {
struct matrix_a;
struct matrix_b;
struct accumulator;
struct row_major;
struct col_major;
namespace precision {
struct tf32;
}
enum layout_t { mem_row_major, mem_col_major };
template <typename Use, int kM, int kN, int kK, typename T, typename Layout = void>
struct fragment {};
}  // namespace nvcuda::wmma

// Host code allocates arrays of these, so they have cuRAND's sizes.
struct alignas(8) curandStateXORWOW {
  unsigned int words[12];
};
struct alignas(16) curandStatePhilox4_32_10 {
  unsigned int words[16];
};
using curandState = curandStateXORWOW;
using curandState_t = curandStateXORWOW;
using curandStateXORWOW_t = curandStateXORWOW;
using curandStatePhilox4_32_10_t = curandStatePhilox4_32_10;
