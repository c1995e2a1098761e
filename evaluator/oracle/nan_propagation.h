// Checks that a NaN in an input reaches the outputs that it reaches in PyTorch. A kernel that turns
// it into a number hides a diverged training run, and defeats loss scaling.
#pragma once

#include <string>

#include "evaluator/oracle/bench.h"

namespace warpsmith {

// Runs the candidate on one small case, with a few NaNs in each floating-point input in turn.
//
// If the task has `propagate_nan`, it does the same with infinities, and the first failure ends the
// evaluation. Otherwise only an infrastructure failure does, and `mismatch` describes the
// candidate's.
//
// In any task, an argument that reaches a softmax is also masked with -inf. An output that is
// finite in PyTorch must then be finite.
[[nodiscard]] Ending CheckNanPropagation(Bench& bench, const EvaluationSteps& steps,
                                         std::string& mismatch);

}  // namespace warpsmith
