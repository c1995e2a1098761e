// Imports one KernelBench problem in a Python child process, which executes the problem's code.
#pragma once

#include <cstddef>
#include <stop_token>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/model/tasks/protocol.h"

namespace warpsmith {

constexpr size_t kMaxProblemBytes = size_t{256} << 10;

// Adds the importer's flag for its sandbox, unless WARPSMITH_TRUST_TASKS is 1.
void AddSandboxFlag(std::vector<std::string>& argv);

// Both functions return the text of a suite named "kernelbench" with one task, whose id contains
// the start of the source's digest.
// kInvalidInput: the problem cannot become a task. kMissing: there is no Python with PyTorch.

// The child runs the problem in the recorder's sandbox, unless WARPSMITH_TRUST_TASKS is 1. It has
// no limits, so only commands that the user starts may call this function. Results are cached in
// the user's cache directory.
[[nodiscard]] Result<std::string> ImportOwnProblem(const std::string& source,
                                                   const ProblemSettings& settings);

// The child has an empty environment and runs the problem in the recorder's sandbox, within limits
// of time, memory and output. The returned text is as untrusted as the problem. kMissing also
// means that this machine cannot confine the child. kUnavailable: `stop` was requested.
[[nodiscard]] Result<std::string> ImportUntrustedProblem(const std::string& source,
                                                         const ProblemSettings& settings,
                                                         const std::stop_token& stop);

}  // namespace warpsmith
