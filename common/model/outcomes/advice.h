// Why a kernel is as fast as it is, from the figures of its evaluation alone. Pure.
#pragma once

#include <string>

#include "schema/outcome.h"

namespace warpsmith {

// What a candidate achieves on a case of what its device can do at most, as shares of 1, counted by
// the least work that any kernel must do. 0: the device's peak or the work is unknown.
struct Roofline {
  double memory = 0;   // bytes by the memory's bandwidth
  double compute = 0;  // operations by the peak of half-precision tensor operations
};
Roofline RooflineOf(const Measurement& measurement, const DeviceFacts& device);

// Warps that an SM holds at most, by the architecture's name; 0: unknown, or no GPU's.
int WarpsOfSm(const std::string& architecture);

// Share of an SM's warps that registers alone leave room for: 0.1875 of 168 registers a thread on
// sm_90. 0: unknown for this architecture, or this kernel.
double RoomForWarps(const KernelInfo& kernel, const std::string& architecture);

// Returns what a launch waits for according to the GPU's counters, or "" if they are missing.
[[nodiscard]] std::string BottleneckOfCounters(const KernelProfile& kernel);

// One plain line without a full stop, for a person or the prompt of a policy's next turn:
// "memory-bound at 61 % of the peak; at most 19 % occupancy from 168 registers a thread". Of a
// correct candidate that was timed; with a profile it says more. Empty where the figures support
// nothing, as on a device whose peaks nobody knows.
std::string SpeedAdvice(const Evaluation& evaluation);

}  // namespace warpsmith
