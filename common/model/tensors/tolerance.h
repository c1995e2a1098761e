// The comparison rule of KernelBench v0 and KernelGYM: torch.allclose with one number as both
// `rtol` and `atol`. Two runs need not agree bitwise, so floating-point atomics pass. Pure.
#pragma once

#include <optional>

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "common/model/tensors/dtype.h"

namespace warpsmith {

[[nodiscard]] inline Status CheckTolerance(std::optional<double> tolerance) {
  if (!tolerance || (*tolerance > 0 && *tolerance < 1)) return {};
  return Fail(ErrorCode::kInvalidInput, "the tolerance must lie between 0 and 1, such as 1e-2");
}

// Replaces the tolerance of each floating-point output that is compared by value, if one is given.
// A problem's 16-bit output is `quantized` only because of its own tolerance, so it is included.
inline void SetTolerance(Task& task, std::optional<double> tolerance) {
  for (OutputSpec& output : task.outputs) {
    if (!tolerance || !IsFloating(output.dtype)) continue;
    if (task.problem && output.compare == CompareKind::kQuantized && SizeOf(output.dtype) == 2)
      output.compare = CompareKind::kValue;
    if (output.compare != CompareKind::kValue) continue;
    output.rtol = *tolerance;
    output.atol = *tolerance;
    output.order_free = true;
  }
}

}  // namespace warpsmith
