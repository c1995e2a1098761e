// Finds a reference whose result PyTorch leaves unspecified, so that a valid kernel may differ.
#pragma once

#include <functional>

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "evaluator/oracle/values.h"

namespace warpsmith {

// Calls `run` a few times, and varies the content of uninitialized tensors and the order of an
// unsorted top-k. The error kInvalidInput names an output that changes, and the remedy.
[[nodiscard]] Status CheckOutputsAreSpecified(const Task& task,
                                              const std::function<Result<Values>()>& run);

}  // namespace warpsmith
