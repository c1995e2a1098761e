// Evaluates a failed candidate again where that can show that it is not at fault, or what is.
#pragma once

#include <functional>

#include "evaluator/evaluator.h"

namespace warpsmith {

// A second evaluation differs from the first in one of these.
enum class Variation { kNone, kOwnWidths, kWithoutTf32, kDirect };

// The flag tells that a Triton kernel used TF32 in a task that does not allow it.
using OnceEvaluated = std::function<void(Evaluation, bool forbidden_tf32)>;
using EvaluateOnce = std::function<void(EvaluationOrder, Variation, OnceEvaluated)>;

// Calls `done` once. A solution that fails at widths that the importer chose gets the verdict at
// its own widths, if it has one there. A wrong output is blamed on TF32 only if full precision
// makes it correct. Every outcome is as fair_verdict.h names it.
void EvaluateAndDiagnose(const EvaluateOnce& evaluate_once, EvaluationOrder order,
                         std::function<void(Evaluation)> done);

}  // namespace warpsmith
