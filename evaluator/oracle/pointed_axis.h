// Along which axis of an input the indices of an output count (`compare: index_by_value`). Pure.
#pragma once

#include <cstdint>

#include "common/model/tasks/task.h"

namespace warpsmith {

constexpr int64_t kLastAxis = -1;
constexpr int64_t kAllAxes = -2;  // into the input's elements in a row

// Read off the shapes as the task writes them, whatever the sizes of a case: the axis of
// x: [b, d, c] that i: [b, c] lacks, or that i: [b, k, c] has another size of. Where they leave it
// open, the last.
int64_t PointedAxis(const InputSpec& input, const OutputSpec& output);

}  // namespace warpsmith
