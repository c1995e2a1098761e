// Connects the tensors of a ModelNew to the task's buffers. Pure.
#pragma once

#include <span>

#include "common/base/result.h"
#include "schema/plan.h"

namespace warpsmith {

// Rewrites a plan that has one temp per allocation, so that `results` end up in the outputs. Each
// view must lie inside its buffer.
//
// A result that fills its whole allocation becomes the output at no cost. Any other result is
// copied by a final step.
//
// Inputs are read-only, but a ModelNew may work in place. If it returns an input, or a transfer or
// an operator writes to one, then a first step copies that input, and all steps use the copy. These
// copies are timed like any other step.
//
// The result is kInvalidInput if the number, dtypes or shapes of `results` differ from the outputs.
[[nodiscard]] Status BindModelOutputs(std::span<const BufferView> results, ResolvedPlan& plan);

}  // namespace warpsmith
