// Measures the rooflines of the host device, because a CPU does not report them.
#pragma once

#include "devices/device/oracle_device.h"

namespace warpsmith {

// Returns one core's rates times `cores`: that of float32 fused multiply-adds, and that of reading
// and writing data beyond its private caches, where a timed run finds its buffers. The call takes
// tens of milliseconds.
[[nodiscard]] DevicePeaks MeasureCpuPeaks(int cores);

}  // namespace warpsmith
