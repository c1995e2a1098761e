// The comparison rule of KernelBench v0 and KernelGYM: torch.allclose with one number as both
// `rtol` and `atol`. Two runs need not agree bitwise, so floating-point atomics pass. Pure.
#pragma once

#include <optional>

#include "common/base/result.h"
#include "common/model/dtype.h"
#include "common/model/task.h"

namespace warpsmith {

[[nodiscard]] inline Status CheckTolerance(std::optional<double> tolerance) {
  if (!tolerance || (*tolerance > 0 && *tolerance < 1)) return {};
  return Fail(ErrorCode::kInvalidInput, "the tolerance must lie between 0 and 1, such as 1e-2");
}

// Replaces the tolerance of each floating-point output that is compared by value, if one is given.
inline void SetTolerance(Task& task, std::optional<double> tolerance) {
  for (OutputSpec& output : task.outputs) {
    if (!tolerance || output.compare != CompareKind::kValue || !IsFloating(output.dtype)) continue;
    output.rtol = *tolerance;
    output.atol = *tolerance;
    output.order_free = true;
  }
}

}  // namespace warpsmith
