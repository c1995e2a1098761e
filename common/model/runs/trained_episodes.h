// Describes what a learner's step did with each turn of its batch. Pure.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "schema/learner.h"
#include "schema/run.h"
#include "schema/trajectory.h"

namespace warpsmith {

// Returns an entry for each trajectory, with a turn for each of its SampledTurnsOf. Every turn has
// the use `kNoAdvantage` and its evaluation's reward, which the trainer then replaces.
[[nodiscard]] std::vector<TrainedEpisode> BlankTrainedEpisodes(std::span<const Trajectory> batch);

// Returns why the step had no gradient from its episodes, or "" if it had one or consumed nothing.
// An entropy bonus, a KL penalty or the optimizer's momentum may change the weights nevertheless.
[[nodiscard]] std::string WhyNoGradient(const CheckpointDurable& step, Objective objective);

}  // namespace warpsmith
