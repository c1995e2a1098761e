// One case of a task as people name it, with whatever else a candidate may be judged on alone:
// "edge rows=3 cols=17 eps=0.01". Pure.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "schema/outcome.h"

namespace warpsmith {

// The task with that case only, listed or not, on every kind of device. It needs each dim; left
// out, its role is that of the listed case with these dims, else train, which is timed; a scalar
// may have another value. kInvalidInput says what the task has instead.
Result<Task> WithOneCase(Task task, std::string_view text);

// What WithOneCase takes to have a candidate judged on just what it failed on.
std::string OneCase(const Task& task, const Trial& failed_on);

}  // namespace warpsmith
