// Reads the episodes that release 0.1 stored, which have whole turns instead of steps. Pure.
#pragma once

#include "schema/trajectory.h"

namespace warpsmith {

// Makes steps of turns, where there are any.
void UseSteps(Trajectory& trajectory);

}  // namespace warpsmith
