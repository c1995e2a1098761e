// Times a task's baselines without a candidate, which answers TaskQuery::kBaseline.
#pragma once

#include <string>

#include "common/base/result.h"
#include "evaluator/judgement/evaluation.h"
#include "evaluator/oracle/bench.h"

namespace warpsmith {

// Returns one line per train case, with the median time of eager PyTorch and of each baseline that
// `steps` names.
[[nodiscard]] Result<std::string> BaselineTimes(Bench& bench, const EvaluationSteps& steps);

}  // namespace warpsmith
