// Lowers a task's traced ATen operations to the primitives of a fusion graph. Pure.
#pragma once

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "common/wire/json.h"
#include "generator/fusion/graph.h"

namespace warpsmith {

// `trace` has the form that trace.h describes. kInvalidInput gives one reason why the task is not
// supported, without the task's name, so that callers can count tasks by reason. kCorrupt means
// that the JSON is no trace.
[[nodiscard]] Result<fusion::Graph> LowerAten(const Task& task, const Json& trace);

}  // namespace warpsmith
