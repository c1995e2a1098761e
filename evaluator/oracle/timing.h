// Timing of one case: candidate and baseline in turns, on content that neither has seen
// (docs/evaluation.md).
#pragma once

#include <variant>
#include <vector>

#include "evaluator/judgement/evaluation.h"
#include "evaluator/oracle/bench.h"

namespace warpsmith {

struct TimedCase {
  std::vector<Measurement> measurements;  // against eager, then against each other baseline
  std::vector<MissingBaseline> missing;
};

// Measurements, which may say that they are not valid; or how the evaluation ends, because a timed
// output was wrong, the runs were uneven, or something broke. In the last attempt, noise that only
// the candidate causes leaves a measurement valid, or a candidate could have its reward masked.
std::variant<TimedCase, Outcome> TimeCase(Bench& bench, const EvaluationSteps& steps,
                                          size_t case_index, bool last_attempt);

}  // namespace warpsmith
