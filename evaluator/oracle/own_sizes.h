// Verifies a solution at its problem's own sizes, where the host device's cases are smaller.
//
// Each axis is run whole in a thin case, whose other axes are short. Each kernel that the host code
// launches at the own sizes must have run, and a capped grid must have met its cap. A case that is
// too large to run gets its last block checked. If none of that is possible, the solution meets a
// limit of the host device, and is not correct.
#pragma once

#include "evaluator/oracle/bench.h"

namespace warpsmith {

// Returns whether the candidate's verdict must hold at other sizes than those of the device's
// cases. A launch plan is written for those cases.
[[nodiscard]] bool NeedsOwnSizes(const Bench& bench);

// The candidate must have passed the listed cases in `steps`. `own_plans` has the limits of a GPU.
[[nodiscard]] Ending VerifyOwnSizes(Bench& bench, const EvaluationSteps& steps,
                                    CasePlans& own_plans);

// Returns own sizes with which the candidate is right, although it is wrong with those of `failed`
// in their place. A kernel that divides by a constant length behaves in this way.
[[nodiscard]] std::optional<Dims> SizesThatItNeeds(Bench& bench, CasePlans& own_plans,
                                                   const Dims& failed);

}  // namespace warpsmith
