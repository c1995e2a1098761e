// Judges how much of a ModelNew's work its own kernels do, and how much it leaves to PyTorch.
//
// A solution that falls back to the reference is rejected. Candidates of the other forms pass
// unchanged. Not shared among threads.
#pragma once

#include <optional>

#include "evaluator/judgement/evaluation.h"
#include "evaluator/oracle/bench.h"

namespace warpsmith {

// Rejects a ModelNew that launches no timed kernel for a train or holdout case. Nothing is run.
[[nodiscard]] Ending RequireOwnKernel(Bench& bench, const EvaluationSteps& steps);

// Rejects a verified ModelNew if a train or holdout case stays correct with each launch removed or
// replaced by a copy, or if left_to_pytorch.h finds it to be the baseline. The runner executes
// these variants of the plan like any other plan.
[[nodiscard]] Ending CheckKernelsContribute(Bench& bench, const EvaluationSteps& steps);

// Returns the share of the candidate's time over the timed cases that its operators and library
// steps take, from 0 to 1. It runs after all timing. Returns nothing if no case is timed or if the
// measurement fails. A launch plan with library steps is measured only for `steps.extra`.
// These runs have no output checks, so a case's whole time is capped at its time in `timed`.
[[nodiscard]] std::optional<double> OperatorTimeShare(Bench& bench, const EvaluationSteps& steps,
                                                      const Correct& timed);

}  // namespace warpsmith
