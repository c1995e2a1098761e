// The routes of runs, and of the results that the coordinator stores. Pure.
#pragma once

#include <vector>

#include "gateway/core/routes.h"

namespace warpsmith {

[[nodiscard]] std::vector<Route> RoutesOfRuns();
[[nodiscard]] std::vector<Route> RoutesOfJobsAndScores();

}  // namespace warpsmith
