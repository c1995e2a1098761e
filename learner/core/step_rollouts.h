// Describes the rollouts of a training step: their outcomes, cheats, cut-off replies, rewards and
// lengths, in all, by suite and by turn. Pure.
#pragma once

#include <span>
#include <vector>

#include "common/model/episodes/trajectory.h"
#include "schema/learner.h"
#include "schema/run.h"

namespace warpsmith {

// The judged turns of an episode that a step dropped.
struct DroppedEpisode {
  GroupId group;
  TaskId task;
  std::vector<TurnScore> turns;
};

[[nodiscard]] DroppedEpisode AsDropped(const Trajectory& episode);

// Sets `step.report.rollouts` and `step.groups_without_gradient`, unless no turn was judged.
// `step.trained` must follow the order of `batch`. A group counts if it has a turn with a reward.
// A reward function scores only the batch, so the spread of rewards then omits `dropped`.
void DescribeRollouts(const Algorithm& algorithm, std::span<const Trajectory> batch,
                      std::span<const DroppedEpisode> dropped, CheckpointDurable& step);

}  // namespace warpsmith
