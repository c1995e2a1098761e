// The bytes and operations of a timed case, from which its roofline bound follows.
#pragma once

#include "common/base/result.h"
#include "common/model/tasks/plan.h"
#include "common/model/tasks/task.h"
#include "evaluator/judgement/evaluation.h"

namespace warpsmith {

// Returns the amounts that the task states, or else the size of all inputs and outputs. A buffer
// that is updated in place does not count, because only one row of it may change.
[[nodiscard]] Result<WorkAmount> WorkOf(const Task& task, const Case& judged,
                                        const ResolvedPlan& plan);

}  // namespace warpsmith
