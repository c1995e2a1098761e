// The kernel of the generator's default decisions, for prompts and for TaskQuery::kGenerate.
#pragma once

#include <functional>
#include <string>

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "schema/device.h"

namespace warpsmith {

// Returns a function that traces a task and writes its kernel. Its copies share one tracer, so one
// thread uses them. kInvalidInput: the generator does not support the task.
[[nodiscard]] std::function<Result<std::string>(const SharedTask&, const DeviceFacts&)>
OpenDefaultKernels();

}  // namespace warpsmith
