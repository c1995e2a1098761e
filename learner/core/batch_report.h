// The figures of a training step that follow from its rollouts alone. Pure.
#pragma once

#include <cstdint>
#include <span>

#include "common/model/episodes/trajectory.h"
#include "learner/core/step_rollouts.h"
#include "schema/learner.h"

namespace warpsmith {

// Returns a report with episodes, mean reward, pass rate, mean speed-up and staleness.
// `step` is the number of steps that the weights had before this batch.
StepReport ReportOfBatch(std::span<const Trajectory> batch, uint64_t step);

// Sets the report's mean reward, pass rate and mean speed-up to those of the batch together with
// the `dropped` episodes. Without its replaced groups, a batch would hide the tasks that the policy
// always solves or always fails.
void IncludeDroppedTurns(std::span<const Trajectory> batch, std::span<const DroppedEpisode> dropped,
                         StepReport& report);

}  // namespace warpsmith
