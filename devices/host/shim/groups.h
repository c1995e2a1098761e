// Host device: cooperative_groups of a block and below: the block, tiles of a power of two at most
// 32 lanes wide, coalesced groups and their partitions, reductions and scans over them.
#pragma once

#include "threads.h"

namespace cooperative_groups {

inline unsigned int warpsmith_rank() {
  return threadIdx.x + blockDim.x * (threadIdx.y + blockDim.y * threadIdx.z);
}

class thread_block {
 public:
  static void sync() { __syncthreads(); }
  static unsigned int thread_rank() { return warpsmith_rank(); }
  static unsigned int size() { return blockDim.x * blockDim.y * blockDim.z; }
  static unsigned int num_threads() { return size(); }
  struct arrival_token {};
  static arrival_token barrier_arrive() { return {}; }  // as CUDA's own, which waits at the end
  static void barrier_wait(arrival_token&&) { __syncthreads(); }
  static dim3 group_dim() { return blockDim; }
  static dim3 dim_threads() { return blockDim; }
  static dim3 group_index() { return dim3(blockIdx); }
  static dim3 thread_index() { return dim3(threadIdx); }
};
inline thread_block this_thread_block() { return thread_block(); }

// The lanes of `mask`, in lane order, are the group's ranks. It is the meta_rank-th of meta_size
// groups that its parent was parted into.
class coalesced_group {
 public:
  explicit coalesced_group(unsigned int mask, unsigned int meta_rank = 0,
                           unsigned int meta_size = 1)
      : mask_(mask), meta_rank_(meta_rank), meta_size_(meta_size) {}
  void sync() const { __syncwarp(mask_); }
  unsigned int size() const { return static_cast<unsigned int>(__popc(mask_)); }
  unsigned int num_threads() const { return size(); }
  unsigned int thread_rank() const {
    return static_cast<unsigned int>(__popc(mask_ & ((1u << warpsmith_rank() % 32u) - 1u)));
  }
  unsigned int meta_group_rank() const { return meta_rank_; }
  unsigned int meta_group_size() const { return meta_size_; }
  unsigned int warpsmith_mask() const { return mask_; }

  template <typename T>
  T shfl(T value, unsigned int rank) const {
    return from_lane(value, lane_of(rank % size()));
  }
  template <typename T>
  T shfl_down(T value, unsigned int delta) const {
    const unsigned int to = thread_rank() + delta;
    return from_lane(value, lane_of(to < size() ? to : thread_rank()));
  }
  template <typename T>
  T shfl_up(T value, unsigned int delta) const {
    const unsigned int rank = thread_rank();
    return from_lane(value, lane_of(rank >= delta ? rank - delta : rank));
  }
  template <typename T>
  T shfl_xor(T value, unsigned int lanes) const {
    const unsigned int to = thread_rank() ^ lanes;
    return from_lane(value, lane_of(to < size() ? to : thread_rank()));
  }
  int any(int p) const { return __any_sync(mask_, p); }
  int all(int p) const { return __all_sync(mask_, p); }
  unsigned int ballot(int p) const { return compact(__ballot_sync(mask_, p)); }
  template <typename T>
  unsigned int match_any(T value) const {
    return compact(__match_any_sync(mask_, value));
  }
  template <typename T>
  unsigned int match_all(T value, int& all) const {
    return compact(__match_all_sync(mask_, value, &all));
  }

 private:
  template <typename T>
  T from_lane(T value, int lane) const {
    if constexpr (sizeof(T) <= 8) {
      return __shfl_sync(mask_, value, lane);
    } else {
      unsigned int words[(sizeof(T) + 3) / 4] = {};
      __builtin_memcpy(words, &value, sizeof(T));
      for (unsigned int& word : words) word = __shfl_sync(mask_, word, lane);
      __builtin_memcpy(&value, words, sizeof(T));
      return value;
    }
  }
  int lane_of(unsigned int rank) const {
    unsigned int left = mask_;
    for (unsigned int i = 0; i < rank; ++i) left &= left - 1;
    return __ffs(static_cast<int>(left)) - 1;
  }
  unsigned int compact(unsigned int lanes) const {
    unsigned int result = 0, bit = 0;
    for (unsigned int left = mask_; left != 0; left &= left - 1, ++bit)
      if (lanes & left & -left) result |= 1u << bit;
    return result;
  }
  unsigned int mask_, meta_rank_, meta_size_;
};
inline coalesced_group coalesced_threads() { return coalesced_group(__activemask()); }

// The tile of `size` threads that the thread is in.
template <typename Parent>
coalesced_group warpsmith_tile(const Parent& parent, unsigned int size) {
  const unsigned int all = size == 32 ? 0xffffffffu : (1u << size % 32u) - 1u;
  const unsigned int threads = thread_block::size(), warp = warpsmith_rank() / 32u * 32u;
  const unsigned int there = threads - warp >= 32u ? 0xffffffffu : (1u << (threads - warp)) - 1u;
  return coalesced_group(all << (warpsmith_rank() % 32u / size * size) & there,
                         parent.thread_rank() / size, (parent.size() + size - 1) / size);
}

template <unsigned int Size, typename Parent = void>
class thread_block_tile : public coalesced_group {
  static_assert(Size <= 32 && (Size & (Size - 1)) == 0,
                "unsupported on the host device: tiles of more than 32 threads");

 public:
  explicit thread_block_tile(const coalesced_group& lanes) : coalesced_group(lanes) {}
  template <typename Other>
  thread_block_tile(const thread_block_tile<Size, Other>& tile) : coalesced_group(tile) {}
};
template <unsigned int Size, typename Parent>
thread_block_tile<Size, Parent> tiled_partition(const Parent& parent) {
  return thread_block_tile<Size, Parent>(warpsmith_tile(parent, Size));
}
inline thread_block_tile<1> this_thread() {
  return thread_block_tile<1>(warpsmith_tile(thread_block(), 1));
}

// Any of them, known at run time.
class thread_group {
 public:
  thread_group(const thread_block&) : lanes_(0) {}
  thread_group(const coalesced_group& lanes) : lanes_(lanes) {}
  void sync() const { is_block() ? thread_block::sync() : lanes_.sync(); }
  unsigned int size() const { return is_block() ? thread_block::size() : lanes_.size(); }
  unsigned int num_threads() const { return size(); }
  unsigned int thread_rank() const {
    return is_block() ? thread_block::thread_rank() : lanes_.thread_rank();
  }

 private:
  bool is_block() const { return lanes_.warpsmith_mask() == 0; }
  coalesced_group lanes_;
};
inline thread_group tiled_partition(const thread_group& parent, unsigned int size) {
  return warpsmith_tile(parent, size);
}

inline coalesced_group binary_partition(const coalesced_group& group, bool side) {
  const unsigned int all = group.warpsmith_mask(), set = __ballot_sync(all, side);
  if (set == all || set == 0) return coalesced_group(all);
  return coalesced_group(side ? set : all & ~set, side, 2);
}
template <typename T>
coalesced_group labeled_partition(const coalesced_group& group, T label) {
  if constexpr (std::is_same_v<T, bool>) return binary_partition(group, label);
  const unsigned int all = group.warpsmith_mask(), same = __match_any_sync(all, label);
  const int first = __ffs(static_cast<int>(same)) - 1;
  const unsigned int firsts = __ballot_sync(all, first == static_cast<int>(warpsmith_rank() % 32u));
  return coalesced_group(same, static_cast<unsigned int>(__popc(firsts & ((1u << first) - 1u))),
                         static_cast<unsigned int>(__popc(firsts)));
}

template <typename Group>
void sync(const Group& group) {
  group.sync();
}
template <typename Group>
unsigned int thread_rank(const Group& group) {
  return group.thread_rank();
}
template <typename Group>
unsigned int group_size(const Group& group) {
  return group.size();
}

// ---- reductions and scans; `op` is associative, and commutative for reduce

#define WARPSMITH_GROUP_OPERATION(name, ...)             \
  template <typename T>                                  \
  struct name {                                          \
    T operator()(T a, T b) const { return __VA_ARGS__; } \
  };
WARPSMITH_GROUP_OPERATION(plus, a + b);
WARPSMITH_GROUP_OPERATION(less, b < a ? b : a);
WARPSMITH_GROUP_OPERATION(greater, a < b ? b : a);
WARPSMITH_GROUP_OPERATION(bit_and, a& b);
WARPSMITH_GROUP_OPERATION(bit_or, a | b);
WARPSMITH_GROUP_OPERATION(bit_xor, a ^ b);

template <typename Group, typename T, typename Op>
T reduce(const Group& group, T value, Op op) {
  const unsigned int size = group.size();
  if ((size & (size - 1)) == 0) {
    for (unsigned int offset = size / 2; offset > 0; offset /= 2)
      value = op(value, group.shfl_xor(value, offset));
    return value;
  }
  T result = group.shfl(value, 0);
  for (unsigned int rank = 1; rank < size; ++rank) result = op(result, group.shfl(value, rank));
  return result;
}
template <typename Group, typename T, typename Op>
T inclusive_scan(const Group& group, T value, Op op) {
  for (unsigned int offset = 1; offset < group.size(); offset *= 2) {
    const T before = group.shfl_up(value, offset);
    if (group.thread_rank() >= offset) value = op(before, value);
  }
  return value;
}
template <typename Group, typename T>
T inclusive_scan(const Group& group, T value) {
  return inclusive_scan(group, value, plus<T>());
}
// The first thread gets T(): zero, whatever the operation.
template <typename Group, typename T, typename Op>
T exclusive_scan(const Group& group, T value, Op op) {
  const T before = group.shfl_up(inclusive_scan(group, value, op), 1);
  return group.thread_rank() == 0 ? T() : before;
}
template <typename Group, typename T>
T exclusive_scan(const Group& group, T value) {
  return exclusive_scan(group, value, plus<T>());
}

template <typename Group, typename F, typename... T>
void invoke_one(const Group& group, F f, T... values) {
  if (group.thread_rank() == 0) f(values...);
}
template <typename Group, typename F, typename... T>
auto invoke_one_broadcast(const Group& group, F f, T... values) {
  decltype(f(values...)) result{};
  if (group.thread_rank() == 0) result = f(values...);
  return group.shfl(result, 0);
}

}  // namespace cooperative_groups
