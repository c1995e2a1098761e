// What the oracle's clock sees of a timed run beside the run itself: handing over, a cold cache,
// the wait for the answer. Measured in a fresh process before any of the candidate's code has run
// there, so that it has no say in it; afterwards each timed run can be held to it
// (docs/evaluation.md).
#pragma once

#include <variant>

#include "evaluator/judgement/evaluation.h"
#include "evaluator/oracle/bench.h"

namespace warpsmith {

// Microseconds of a timed turn that launches nothing, right after another such one; or how the
// evaluation ends.
std::variant<double, Outcome> TimeHandOver(Bench& bench, size_t case_index, Stage stage);

}  // namespace warpsmith
