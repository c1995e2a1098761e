// The fusion generator's decisions as the space of a search.
#pragma once

#include <map>
#include <span>
#include <string>

#include "policy/search/core/run_search.h"

namespace warpsmith {

// Returns a function that traces each task. Its copies share one tracer, so one thread uses them.
search::RunSearch::MakeSpace OpenFusionSpaces();

// Returns the reason for each task that the generator cannot write on any kind of device. The
// result is empty on a machine that cannot trace, where only the workers can tell.
std::map<TaskId, std::string> FindUnsupportedTasks(std::span<const Task* const> tasks);

}  // namespace warpsmith
