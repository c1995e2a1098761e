// warpsmith eval --compile-for: compiles candidates for a GPU architecture and derives their launch
// plans, on a machine that needs no GPU. No kernel runs.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/model/tasks/task.h"
#include "common/wire/json.h"
#include "schema/outcome.h"
#include "tools/warpsmith/commands.h"

namespace warpsmith {

// Returns a common GPU model of an architecture such as "sm_90a". An error names `flag`.
[[nodiscard]] Result<DeviceFacts> TypicalDevice(const std::string& architecture,
                                                const std::string& flag);

// Prints a report for each candidate, and returns the highest exit status. `candidates` holds the
// sources of `options.files`.
[[nodiscard]] Result<int> CheckCompilation(const EvalOptions& options, const SharedTask& task,
                                           const std::vector<std::string>& candidates);

// Records a candidate's host code on the task's first case, for the device of `record`. Returns the
// `program` that the Python package replays.
[[nodiscard]] Result<Json> RecordProgram(const std::string& candidate, const Task& task,
                                         const Evaluation& record);

}  // namespace warpsmith
