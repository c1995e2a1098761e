// What a GPU's counters say of a plan's launches. The plan runs several times: a few times for how
// long each kernel takes, then once for each pass that the counters need. Each run is whole, from
// the zero-filling on, as runs are that are timed: so also kernels that cannot be run twice in a
// row are counted right, and nothing is written to memory that the oracle lent for reading.
#pragma once

#include <functional>

#include "devices/cuda/cupti.h"
#include "devices/cuda/driver.h"
#include "schema/child.h"

namespace warpsmith {

struct CountedPlan {
  size_t launches = 0;
  std::function<CudaStatus()> prepare;       // what comes before the launches, and makes L2 cold
  std::function<CudaStatus(size_t)> launch;  // one of them, into the same stream
  std::function<CudaStatus()> wait;          // until the device has done all that
  // Enqueues the memsets and copies between a launch and the previous one. They are not counted.
  std::function<CudaStatus(size_t)> before = [](size_t) { return CudaStatus(); };
};

struct CountedDevice {
  CUcontext context = nullptr;  // current in this thread
  int index = 0;
  double peak_bytes_per_s = 0;  // of its memory; 0: unknown
};

// One KernelProfile a launch, or why there are none, as after a fault of the candidate's. Where
// only the counters are refused, as without the right to read them, times are there all the same,
// and `unavailable` says why the rest is not. The process times nothing afterwards.
Profiled ProfileOf(const Cupti& cupti, const CountedDevice& device, const CountedPlan& plan);

}  // namespace warpsmith
