// Whether a device runs a KernelBench problem at other sizes than the problem's own. Pure.
#pragma once

#include <algorithm>

#include "common/model/tasks/task.h"

namespace warpsmith {

// Returns whether the task has a KernelBench problem, and none of its cases for this device has the
// problem's own sizes.
[[nodiscard]] inline bool HasOtherSizes(const Task& task, DeviceKind kind) {
  return task.problem && !task.cuda_cases.empty() &&
         std::ranges::count(CasesOf(task, kind), task.cuda_cases.front().dims, &Case::dims) == 0;
}

// Returns the device as host code sees it at a problem's own sizes.
[[nodiscard]] inline DeviceFacts WithLimitsOfLargestGpu(DeviceFacts device) {
  device.max_shared_bytes = int64_t{227} << 10;
  device.memory_bytes = int64_t{180} << 30;
  return device;
}

// Returns whether a worker may drop the cases that a solution refuses, and replace its train cases
// (evaluator/judgement/accepted_sizes.h).
[[nodiscard]] inline bool MayResize(const Task& task, DeviceKind kind) {
  return kind == DeviceKind::kHost && task.problem && !task.cuda_cases.empty() &&
         std::ranges::any_of(task.host_cases, [&](const Case& listed) {
           return std::ranges::count(task.cuda_cases, listed.dims, &Case::dims) == 0;
         });
}

}  // namespace warpsmith
