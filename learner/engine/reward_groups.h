// Describes episodes to a Python reward function, with the members of the classes in
// engine/warpsmith_engine/rewards.
#pragma once

#include "common/model/episodes/trajectory.h"
#include "common/wire/json.h"
#include "schema/task.h"

namespace warpsmith {

[[nodiscard]] Json RewardTaskJson(const Task& task);
// The result's `turns` has an entry for each evaluation of the episode.
[[nodiscard]] Json RewardEpisodeJson(const Trajectory& episode);

}  // namespace warpsmith
