// `warpsmith-oracle --filter-tasks`: the filters of `warpsmith synthesize` that execute references.
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.h"
#include "evaluator/oracle/lint_suites.h"

namespace warpsmith {

// The file is a JSON array of synthesis::FilterRequest. Returns one line per request, with the name
// of the filter that drops its task or with kPassedWord. The host cases and the GPU samples
// run on the CPU in `settings.processes` processes, and a task that passes enters the lint cache.
//
// A timeout, a crash or a lack of memory is an error and not a verdict, because the verdicts must
// not depend on the machine's load. Call it from a process with one thread.
[[nodiscard]] Result<std::string> FilterTasks(const std::filesystem::path& requests,
                                              const LintSettings& settings);

}  // namespace warpsmith
