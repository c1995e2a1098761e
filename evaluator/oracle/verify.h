// Verification of one case: is the candidate right, does it keep to its buffers, does it say the
// same twice (docs/evaluation.md).
#pragma once

#include "evaluator/oracle/bench.h"

namespace warpsmith {

// Nothing: the candidate is right on this case. Two runs on one content, drawn from the bench's
// stream: buffers end at an unmapped page, then start at one; each with poison of its own in
// outputs, temps and all around, and rubbish in shared memory. With `patterns`, the case is then
// run on every variant of each input pattern that the reference is well behaved on. `only`: what a
// timing of the case failed on; then it is run on that content alone.
Ending VerifyCase(Bench& bench, size_t case_index, bool patterns, const Trial* only = nullptr);

// Makes the first of those runs, with a plan for a case that the task does not list.
[[nodiscard]] Ending VerifyPlan(Bench& bench, const Case& judged, const ResolvedPlan& plan,
                                const CaseBounds& bounds);

// Verifies such a plan on every variant of these input patterns.
[[nodiscard]] Ending VerifyPatterns(Bench& bench, const Case& judged, const ResolvedPlan& plan,
                                    std::span<const PatternCheck> checks);

// The same two runs on a case that the suite does not list, with other scalars.
Ending VerifyUnlisted(Bench& bench);

}  // namespace warpsmith
