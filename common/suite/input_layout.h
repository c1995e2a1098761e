// Strided and optional inputs: their buffers in one case, and the names that plans have for their
// strides. It is pure.
#pragma once

#include <cstddef>
#include <string>

#include "common/base/result.h"
#include "common/model/tasks/plan.h"
#include "common/model/tasks/task.h"

namespace warpsmith {

// Sets `absent` and `strides` in the buffer of `input`, whose shape is already evaluated. It fails
// if a stride is negative, if two elements would share memory, or if the buffer becomes too large.
[[nodiscard]] Status ApplyLayout(const InputSpec& input, const Dims& dims, BufferSpec& buffer);

// Returns the name of a stride in plan expressions, such as `x_stride0`.
[[nodiscard]] std::string StrideName(const std::string& input, size_t dimension);

}  // namespace warpsmith
