// The figures of a training step that follow from its rollouts alone. Pure.
#pragma once

#include <cstdint>
#include <span>

#include "common/model/trajectory.h"
#include "schema/learner.h"

namespace warpsmith {

// Returns a report with episodes, mean reward, pass rate, mean speed-up and mean staleness.
// `step` is the number of steps that the weights had before this batch.
StepReport ReportOfBatch(std::span<const Trajectory> batch, uint64_t step);

}  // namespace warpsmith
