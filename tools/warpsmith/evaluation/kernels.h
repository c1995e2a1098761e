// What a candidate's kernels take of the device. Pure.
#pragma once

#include <string>

#include "schema/client.h"

namespace warpsmith {

// Share of the warps that an SM can hold that are there at once, and what keeps it from more:
// "registers", "shared memory", "blocks"; empty: nothing does. NVIDIA's own reckoning, from the
// compiler's report and the launch.
struct Occupancy {
  double share = 0;  // 0: unknown, as on a device that has no such thing
  std::string held_down_by;
};
Occupancy OccupancyOf(const KernelInfo& kernel, const ResolvedLaunch& launch,
                      const DeviceFacts& device);

// A table with a line for each launch of the longest timed case, else of the first. Empty: nothing
// was compiled.
std::string ShowKernels(const JudgedCandidate& judged);

}  // namespace warpsmith
