// Names arithmetic that a correct candidate does in a lower precision than the baseline. Pure.
//
// Such a candidate has met the tolerance, but its speed-up may come from the rounding.
#pragma once

#include <string>
#include <string_view>

#include "common/model/tasks/task.h"
#include "evaluator/core/evaluation_steps.h"

namespace warpsmith {

// Returns a line for the evaluation's log, or "". `cuda` is the candidate's device code.
[[nodiscard]] std::string PrecisionNote(const Task& task, std::string_view cuda,
                                        const PrerecordedCases& recorded);

}  // namespace warpsmith
