// Reads the JSON that trace.h describes. Pure.
#pragma once

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "common/wire/json.h"
#include "generator/aten/trace.h"

namespace warpsmith::aten {

// `dims` names the task's dimensions. kInvalidInput has the tracer's refusal or an unsupported
// dtype, and kCorrupt means that the JSON is no trace.
[[nodiscard]] Result<Trace> ReadTrace(const Json& json, const Dims& dims);

}  // namespace warpsmith::aten
