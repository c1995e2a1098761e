// The routes through which an external trainer plays an episode with tools. They apply the rules
// that workers apply (common/episode/episode.h), so the tools, their results and the rewards are
// those of a run. The caller keeps the state and submits the evaluations. Pure.
#pragma once

#include <vector>

#include "gateway/core/routes.h"

namespace warpsmith {

[[nodiscard]] std::vector<Route> RoutesOfEpisodes();

}  // namespace warpsmith
