// The names of CUB's block-wide and warp-wide collectives, for aliases and signatures that remain
// in the host part. Their storage has no size here, so host code that asks for it does not compile.
#pragma once

#include "cuda_bf16.h"
#include "cuda_fp16.h"

namespace cub {

enum BlockReduceAlgorithm {
  BLOCK_REDUCE_RAKING_COMMUTATIVE_ONLY,
  BLOCK_REDUCE_RAKING,
  BLOCK_REDUCE_WARP_REDUCTIONS,
};
enum BlockScanAlgorithm { BLOCK_SCAN_RAKING, BLOCK_SCAN_RAKING_MEMOIZE, BLOCK_SCAN_WARP_SCANS };
enum BlockLoadAlgorithm {
  BLOCK_LOAD_DIRECT,
  BLOCK_LOAD_STRIPED,
  BLOCK_LOAD_VECTORIZE,
  BLOCK_LOAD_TRANSPOSE,
  BLOCK_LOAD_WARP_TRANSPOSE,
  BLOCK_LOAD_WARP_TRANSPOSE_TIMESLICED,
};
enum BlockStoreAlgorithm {
  BLOCK_STORE_DIRECT,
  BLOCK_STORE_STRIPED,
  BLOCK_STORE_VECTORIZE,
  BLOCK_STORE_TRANSPOSE,
  BLOCK_STORE_WARP_TRANSPOSE,
  BLOCK_STORE_WARP_TRANSPOSE_TIMESLICED,
};

#define WARPSMITH_COLLECTIVE(name)        \
  template <typename T, auto... kOptions> \
  struct name {                           \
    struct TempStorage;                   \
  }
WARPSMITH_COLLECTIVE(BlockReduce);
WARPSMITH_COLLECTIVE(BlockScan);
WARPSMITH_COLLECTIVE(BlockLoad);
WARPSMITH_COLLECTIVE(BlockStore);
WARPSMITH_COLLECTIVE(BlockExchange);
WARPSMITH_COLLECTIVE(WarpReduce);
WARPSMITH_COLLECTIVE(WarpScan);

struct NullType {};
template <typename Key, int kThreads, int kItems, typename Value = NullType, auto... kOptions>
struct BlockRadixSort {
  struct TempStorage;
};

template <typename Key, typename Value>
struct KeyValuePair {
  Key key;
  Value value;
};

}  // namespace cub
