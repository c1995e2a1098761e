// Where a candidate may round float32 operands to TF32.
#pragma once

#include <algorithm>

#include "common/model/tasks/task.h"

namespace warpsmith {

// Returns the precision of a candidate's library calls, which is normally the baselines'. It is
// full beside a reference in Python, which is both the truth and the baseline and so uses no TF32.
// It is also full by default if an output is not compared by value, and has no tolerance to widen.
[[nodiscard]] inline Precision CandidatePrecision(const Task& task) {
  if (task.python_reference) return Precision::kFull;
  const bool by_value = std::ranges::all_of(
      task.outputs, [](const OutputSpec& output) { return output.compare == CompareKind::kValue; });
  return task.precision == Precision::kPytorch && !by_value ? Precision::kFull : task.precision;
}

}  // namespace warpsmith
