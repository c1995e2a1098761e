// The limits of one multiprocessor, and CUDA's occupancy calculation. Pure.
#pragma once

#include <cstdint>

#include "schema/device.h"

namespace warpsmith::recorder {

constexpr int kRegistersPerSm = 65536;
constexpr int64_t kDefaultSharedBytes = 48 * 1024;  // A kernel must opt in to use more.

struct SmLimits {
  int major, minor;  // These are the compute capability.
  int max_threads, max_blocks;
  int64_t shared_bytes;
};

// The host device reports compute capability 9.0, which matches its __CUDA_ARCH__.
[[nodiscard]] SmLimits LimitsOf(const DeviceFacts& device);

struct BlockDemand {
  int threads = 0;
  int registers = 0;          // This is per thread. A value below 1 means unknown.
  int64_t shared_bytes = 0;   // This includes static and dynamic shared memory.
  int carveout_percent = -1;  // A negative value means no preference.
};

// Returns how many such blocks are resident on one multiprocessor at once. With a carveout, the
// result may be lower than the driver's, but it is never higher.
[[nodiscard]] int ResidentBlocks(const DeviceFacts& device, const BlockDemand& block);

}  // namespace warpsmith::recorder
