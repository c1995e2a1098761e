// Writes a candidate for a task's graph: rewrites, fusion, schedules and source text. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "generator/fusion/choices.h"
#include "generator/fusion/graph.h"
#include "generator/fusion/traffic.h"
#include "schema/device.h"

namespace warpsmith::fusion {

struct Generated {
  std::string source;  // It includes the launch plan. Equal decisions give equal text.
  size_t kernels = 0;
  size_t library_steps = 0;
  std::vector<Traffic> traffic;  // Of each launch and library step, in their order.
};

// The source is correct for the sizes that the graph holds for, and tuned for the train and holdout
// cases of this kind of device. kInvalidInput gives one reason why no candidate can be written with
// these choices, such as a limit of the launch plan.
[[nodiscard]] Result<Generated> Generate(const Graph& graph, const Task& task,
                                         const DeviceFacts& device, Choices& choices);

}  // namespace warpsmith::fusion
