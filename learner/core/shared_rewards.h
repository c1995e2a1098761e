// Removes timing noise between equal kernels. Within a group, the correct turns that submit the
// same kernel (common/model/candidates/same_kernel.h) get the mean of their rewards, so none has an
// advantage over another. Turns with a cheat share only among themselves, which keeps their cap.
// The reward of a failure depends on no timing, and stays as it is. Pure.
#pragma once

#include <span>
#include <vector>

#include "common/model/episodes/trajectory.h"

namespace warpsmith {

// `group` has an entry for each episode.
void ShareRewardsInGroup(std::span<std::vector<TurnScore>> group);

// Changes the rewards in the steps of each group of the batch. No steps may be left out.
void ShareRewardsInBatch(std::span<Trajectory> batch);

}  // namespace warpsmith
