// Decides which steps of a ModelNew's plan run before the timed region. Pure.
#pragma once

#include "schema/plan.h"

namespace warpsmith {

// The steps that have `setup` set are candidates. One stays a setup step if it refers only to
// weights and temps, and to none that an earlier timed step uses. The setup steps then move to the
// front. Call it while the plan has one temp per allocation.
void HoistSetupSteps(ResolvedPlan& plan);

}  // namespace warpsmith
