// Records what a training step did with each turn of its batch, for `warpsmith samples`. Pure.
#pragma once

#include <span>
#include <vector>

#include "common/model/episodes/trajectory.h"
#include "learner/core/token_samples.h"
#include "schema/learner.h"
#include "schema/run.h"

namespace warpsmith {

// This is StepReport::no_gradient of a step whose updates were all skipped.
inline constexpr const char* kGradientNotFinite = "the gradient was not finite";

// Returns the batch's episodes with the rewards that the algorithm takes, and with no trained turn.
[[nodiscard]] std::vector<TrainedEpisode> UntrainedEpisodes(const Algorithm& algorithm,
                                                            std::span<const Trajectory> batch);

// Gives `use` and its advantage to the turn of each sample. It does nothing without episodes, as in
// a run on conversations.
void RecordUse(TurnUse use, std::span<const TokenSequence> sequences,
               std::span<TrainedEpisode> episodes);

// Returns the tasks of the episodes that have a turn with this use.
[[nodiscard]] std::vector<std::string> TasksWithUse(TurnUse use, std::span<const Trajectory> batch,
                                                    std::span<const TrainedEpisode> episodes);

}  // namespace warpsmith
