// The route through which the `warpsmith` command reaches the coordinator. Pure.
#pragma once

#include <vector>

#include "gateway/core/routes.h"

namespace warpsmith {

[[nodiscard]] std::vector<Route> RoutesOfCalls();

}  // namespace warpsmith
