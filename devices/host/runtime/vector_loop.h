// Runs the threads of a block in SIMD lanes, with the code that gcc_vectorizer.h generates.
#pragma once

#include <cstdint>

#include "devices/host/runtime/primitives.h"
#include "devices/host/runtime/protocol.h"

namespace warpsmith::host {

// Each worker has one for each launch.
class VectorLoop {
 public:
  VectorLoop(const warpsmith_kernel* kernel, void* const* arguments, const unsigned int* block,
             bool enabled)
      : kernel_(kernel),
        arguments_(arguments),
        block_(block),
        enabled_(enabled && block[0] >= kMinRowThreads) {}

  // Runs the current block and returns true, or runs no thread and returns false. Once the vector
  // code has declined a thread, the rest of the launch is scalar.
  [[nodiscard]] bool TryBlock() {
    if (!enabled_) return false;
    for (uint32_t z = 0; z < block_[2]; ++z) {
      for (uint32_t y = 0; y < block_[1]; ++y) {
        uint32_t x = 0;
        if (enabled_) {
          warpsmith_set_thread(kUnknownThread, y, z);
          x = kernel_->vector(arguments_, block_[0]);
          enabled_ = x == block_[0];
        }
        if (x == 0 && y == 0 && z == 0) return false;
        for (; x < block_[0]; ++x) {
          warpsmith_set_thread(x, y, z);
          kernel_->thread(arguments_);
        }
      }
    }
    return true;
  }

 private:
  // Shorter rows leave so many lanes idle that scalar code is faster.
  static constexpr uint32_t kMinRowThreads = 4;

  const warpsmith_kernel* kernel_;
  void* const* arguments_;
  const unsigned int* block_;
  bool enabled_;
};

// Sets blockIdx from a linear index. A 64-bit division can take longer than a vectorized block.
inline void SetBlock(uint64_t index, const unsigned int* grid) {
  const auto set = [grid](auto linear) {
    const auto rest = linear / grid[0];
    warpsmith_set_block(static_cast<uint32_t>(linear % grid[0]),
                        static_cast<uint32_t>(rest % grid[1]),
                        static_cast<uint32_t>(rest / grid[1]));
  };
  if (index < grid[0])
    warpsmith_set_block(static_cast<uint32_t>(index), 0, 0);
  else if (index <= UINT32_MAX)
    set(static_cast<uint32_t>(index));
  else
    set(index);
}

}  // namespace warpsmith::host
