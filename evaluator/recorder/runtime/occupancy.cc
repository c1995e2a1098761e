// cudaOccupancyMaxActiveClusters is an estimate, because a request does not say how multiprocessors
// are grouped.
#include "evaluator/recorder/runtime/occupancy.h"

#include <algorithm>
#include <cstdlib>

namespace warpsmith::recorder {
namespace {

constexpr int kWarpThreads = 32;
constexpr int kSmPartitions = 4;  // Each partition has a quarter of the register file.
constexpr int kRegisterGranularity = 256;

int64_t RoundUpTo(int64_t value, int64_t multiple) {
  return (value + multiple - 1) / multiple * multiple;
}

}  // namespace

SmLimits LimitsOf(const DeviceFacts& device) {
  const int capability =
      device.architecture.starts_with("sm_") ? std::atoi(device.architecture.c_str() + 3) : 90;
  SmLimits limits = {capability / 10, capability % 10, 2048, 32,
                     device.max_shared_bytes + device.reserved_shared_bytes};
  if (capability == 75) {
    limits.max_threads = 1024;
    limits.max_blocks = 16;
  } else if ((capability > 80 && capability < 90) || capability >= 110) {
    limits.max_threads = 1536;
    limits.max_blocks = capability < 89 ? 16 : 24;
  }
  return limits;
}

int ResidentBlocks(const DeviceFacts& device, const BlockDemand& block) {
  if (block.threads < 1 || block.threads > device.max_threads_per_block ||
      block.shared_bytes > device.max_shared_bytes)
    return 0;
  const SmLimits limits = LimitsOf(device);
  const int64_t warps = RoundUpTo(block.threads, kWarpThreads) / kWarpThreads;
  int64_t blocks = std::min<int64_t>(limits.max_blocks, limits.max_threads / kWarpThreads / warps);
  if (block.registers > 0) {
    const int64_t per_warp = RoundUpTo(block.registers * kWarpThreads, kRegisterGranularity);
    blocks = std::min(blocks, kRegistersPerSm / kSmPartitions / per_warp * kSmPartitions / warps);
  }
  const int64_t per_block =
      RoundUpTo(block.shared_bytes + device.reserved_shared_bytes, limits.major < 8 ? 256 : 128);
  if (per_block > 0) {
    const int64_t capacity =
        block.carveout_percent < 0
            ? limits.shared_bytes
            : std::max(per_block, limits.shared_bytes * block.carveout_percent / 100);
    blocks = std::min(blocks, capacity / per_block);
  }
  return static_cast<int>(blocks);
}

}  // namespace warpsmith::recorder
