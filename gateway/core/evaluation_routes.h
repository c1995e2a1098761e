// The routes of tasks and evaluations. Pure.
#pragma once

#include <vector>

#include "gateway/core/routes.h"

namespace warpsmith {

[[nodiscard]] std::vector<Route> RoutesOfEvaluations();

}  // namespace warpsmith
