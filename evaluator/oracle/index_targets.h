// The tensors that outputs with `compare: index_by_value` point into.
#pragma once

#include <string>

#include "common/model/tasks/task.h"
#include "evaluator/oracle/comparator.h"

namespace warpsmith {

// Returns whether the output's `index_into` is an expression instead of an input's name.
[[nodiscard]] bool IndexesIntermediate(const Task& task, const OutputSpec& output);

// Returns a TorchScript function `reference` that computes the output's `index_into` expression.
// Its parameters are the inputs, scalars and dimensions that the expression names.
[[nodiscard]] std::string IntermediateScript(const Task& task, const OutputSpec& output);

// Sets the indexed tensor and its axis in the comparand of output number `output`. `intermediates`
// comes from Reference::RunIntermediates. If it is empty, indices into an intermediate must be
// equal.
void SetIndexTarget(const Task& task, size_t output, const Values& inputs,
                    const Values& intermediates, Comparand& comparand);

}  // namespace warpsmith
