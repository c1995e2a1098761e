// Whether a device runs a KernelBench problem at other sizes than the problem's own. Pure.
#pragma once

#include <algorithm>

#include "common/model/task.h"

namespace warpsmith {

// Returns whether the task has a KernelBench problem, and none of its cases for this device has the
// problem's own sizes.
[[nodiscard]] inline bool HasOtherSizes(const Task& task, DeviceKind kind) {
  return task.problem && !task.cuda_cases.empty() &&
         std::ranges::count(CasesOf(task, kind), task.cuda_cases.front().dims, &Case::dims) == 0;
}

// Returns whether a worker may drop the cases that a solution refuses, and replace its train cases
// (evaluator/judgement/accepted_sizes.h).
[[nodiscard]] inline bool MayResize(const Task& task, DeviceKind kind) {
  return kind == DeviceKind::kHost && HasOtherSizes(task, kind);
}

}  // namespace warpsmith
