// Limits the GPU memory that libtorch's caching allocator keeps in the oracle. libtorch returns
// cached blocks to the driver only when its own allocation fails. The oracle's buffers, the runner
// and a trainer on the same GPU allocate elsewhere, and would find the device full.
#pragma once

#include <cstdint>

#include "common/base/result.h"
#include "devices/device/oracle_device.h"

namespace warpsmith {

// Allocates as OracleDevice::Allocate does. If the device is full, it empties the cache and
// retries.
[[nodiscard]] Result<OracleBuffer> AllocateBuffer(OracleDevice& device, uint64_t bytes,
                                                  Access access, Placement placement);

// Empties the cache if its unused blocks exceed 1/32 of the device's memory. A smaller cache stays,
// because filling it again would slow every evaluation.
void TrimTorchCache(const DeviceFacts& device);

}  // namespace warpsmith
