// The profile of a candidate that has been found correct.
#pragma once

#include "evaluator/judgement/evaluation.h"
#include "evaluator/oracle/bench.h"

namespace warpsmith {

// What the device's counters say of its kernels on the largest case that was timed (of those that
// were verified, where none was), read by a runner that is there for nothing else. No verdict
// depends on it: whatever goes wrong is told in the profile.
Profile ProfileCandidate(Bench& bench, const EvaluationSteps& steps);

}  // namespace warpsmith
