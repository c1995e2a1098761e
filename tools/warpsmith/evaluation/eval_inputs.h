// Reads what `warpsmith eval` is given: a suite and a task or a KernelBench problem.
#pragma once

#include <string>

#include "common/base/result.h"
#include "schema/task.h"
#include "tools/warpsmith/commands.h"

namespace warpsmith {

// Returns whether the file is a definition of flashinfer-bench or SOL-ExecBench.
[[nodiscard]] bool IsDefinition(const std::string& path);

// Returns options in which `files` holds all candidates, and `task` is empty if `suite` is a
// problem. A folder in place of the suite stands for its model.py and for itself as a candidate.
[[nodiscard]] Result<EvalOptions> WithCandidatesInFiles(EvalOptions options);

// Imports the problem, or loads the suite. `options` is a result of WithCandidatesInFiles.
[[nodiscard]] Result<Task> LoadEvalTask(const EvalOptions& options);

// Returns a candidate with the files that it imports from beside `file` or beside the problem.
[[nodiscard]] Result<std::string> WithFilesBeside(const EvalOptions& options, const Task& task,
                                                  const std::string& file, std::string candidate);

}  // namespace warpsmith
