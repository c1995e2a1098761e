// The profile of a candidate that has been found correct.
#pragma once

#include "evaluator/judgement/evaluation.h"
#include "evaluator/oracle/bench.h"

namespace warpsmith {

// Profiles the largest train case that was timed, or else the largest listed case that was
// verified. Each step is timed alone. A GPU adds its counters, and the host device counts each
// kernel's work. No verdict depends on a profile, so a failure only sets its `unavailable`.
Profile ProfileCandidate(Bench& bench, const EvaluationSteps& steps);

}  // namespace warpsmith
