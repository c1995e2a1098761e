// A plan for one case on one device: expressions become numbers, names become buffers, and
// everything that can be refused before a launch is refused here. Pure.
//
// Names in expressions, none of which may hide another: the case's dims; the task's whole-number
// scalars; sm_count, warp_size, max_shared (bytes, opt-in limit of one block); the plan's `let`,
// each of which sees those before it. An argument is, tried in this order, the name of an input,
// output or temp; the name of a task scalar, converted to the parameter's type when that loses
// nothing but a float's rounding; a real number, or an expression, converted likewise.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "common/model/tasks/task.h"
#include "schema/device.h"

namespace warpsmith {

// Returns the bytes that a candidate's temps may take on any device, in a case whose inputs and
// outputs take `task_bytes`. A small case gets a larger multiple, because a convolution's result
// before pooling can be 40 times the size of the task's own tensors.
[[nodiscard]] constexpr int64_t TempLimit(int64_t task_bytes) {
  constexpr int64_t kLeastBytes = int64_t{64} << 20;
  constexpr int64_t kSmallCaseBytes = int64_t{2} << 30;
  return std::max(std::clamp(64 * task_bytes, kLeastBytes, kSmallCaseBytes), 16 * task_bytes);
}

// Returns the limit on one device. On a GPU it is at least half of the memory. The oracle runs the
// reference beside the temps, so a reference that needs more leaves no room for as many temps. The
// host device shares its memory with other processes, so only `temp_bytes` raises its limit.
[[nodiscard]] inline int64_t TempLimitOn(const DeviceFacts& device, const Task& task,
                                         int64_t task_bytes) {
  const int64_t of_gpu = device.kind == DeviceKind::kCuda ? device.memory_bytes / 2 : 0;
  return std::max({TempLimit(task_bytes), task.temp_bytes, of_gpu});
}

// An Outcome is one of
//   Rejected        what no device allows: unknown kernel or name, arguments that do not fit,
//                   grid over 2^31-1 x 65535 x 65535, block over 1024 threads or 64 in z,
//                   cluster over 8 blocks, negative or overflowing expressions
//   ResourceError   what this device, or this kernel, does not allow: shared memory, threads,
//                   temps, clusters
//   Infrastructure  dims that are not this task's
// and its text names the launch and the field: "launch 2 (scale<4>): grid: ...".
std::variant<ResolvedPlan, Outcome> ResolvePlan(const Plan& plan,
                                                const std::vector<KernelInfo>& kernels,
                                                const Task& task, const Dims& dims,
                                                const DeviceFacts& device);

// Ten times a GPU's compute capability by its architecture's name: 90 for "sm_90" and for its
// feature variants "sm_90a" and "sm_90f". Nothing where the text names no GPU.
std::optional<int> ComputeCapability(std::string_view architecture);

}  // namespace warpsmith
