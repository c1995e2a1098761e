// The clock of one GPU, locked while something is measured on it. Seam: the host's clockd, and
// tests' own.
#pragma once

#include <functional>
#include <memory>

#include "common/base/result.h"
#include "schema/device.h"

namespace warpsmith {

// One thread calls; each call returns within seconds.
class ClockLock {
 public:
  virtual ~ClockLock() = default;

  // Locks the clock, or holds on to it. How the GPU is now; or why nobody locks it.
  virtual Result<GpuState> Begin() = 0;
  // The measurement is over: how the GPU is, still locked. An error: the lock was lost since Begin.
  virtual Result<GpuState> End() = 0;
  // The clock is given back at once; without it, when nobody has measured for a moment.
  virtual void GiveBack() = 0;
};

using MakeClockLock = std::function<std::unique_ptr<ClockLock>(const DeviceFacts&)>;

}  // namespace warpsmith
