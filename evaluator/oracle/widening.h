// Decides how far the arguments of a KernelBench problem may leave the range of its `get_inputs`.
//
// That range is an example and not a contract. On `torch.rand`, a ReLU or a clamp does nothing, so
// a kernel without it would pass. The range of any other task is its author's, and stays.
#pragma once

#include <bitset>
#include <functional>

#include "common/model/tasks/task.h"
#include "evaluator/oracle/reference.h"

namespace warpsmith {

using InputSet = std::bitset<64>;

// Returns the uniformly drawn arguments of `forward`. Weights keep their range, as a variance must.
// The set is empty if the reference may assert a range, which would be fatal on a GPU.
[[nodiscard]] InputSet WidenableInputs(const Task& task, const Reference& reference);

// A plain float32 kernel for any exponential is safe up to this magnitude, even if it doubles it.
constexpr double kSafeExponent = 20;

// Calls `run`, and returns the largest magnitude that reaches an exponential, as in a softmax.
[[nodiscard]] double LargestExponent(const std::function<void()>& run);

}  // namespace warpsmith
