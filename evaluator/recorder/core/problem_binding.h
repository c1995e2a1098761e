// The binding that the Python side of a recorder or of direct execution gets. Pure.
#pragma once

#include <string>

#include "common/model/tasks/task.h"
#include "common/wire/json.h"

namespace warpsmith {

// Returns the binding of the task's problem with the task's protocol, which says how a solution
// gets its weights. The Python side reports a damaged binding.
[[nodiscard]] inline std::string BindingWithProtocol(const Task& task) {
  Json binding = ParseJson(task.problem->binding);
  if (task.protocol == Protocol::kWarpsmith || !binding.is_object()) return task.problem->binding;
  binding["protocol"] = ToString(task.protocol);
  return binding.dump();
}

}  // namespace warpsmith
