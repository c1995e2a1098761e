// Turns a failure to compile or link a split candidate into the outcome that its author sees. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "evaluator/source/program.h"

namespace warpsmith {

// Returns Rejected if the host part needs a library that the recorder does not support, and
// CompileError otherwise. `skipped` is HostSource::skipped.
Outcome ExplainHostFailure(std::string_view log, const SourceProgram& program,
                           const std::vector<HeaderUse>& skipped);

// Returns the device compiler's outcome with the author's files and lines.
Outcome ExplainDeviceFailure(Outcome outcome, const SourceProgram& program,
                             const std::vector<int>& origins,
                             const std::vector<HeaderUse>& skipped);

// Returns CompileError for a symbol that is undefined or defined twice. Any other failure of the
// linker is the machine's.
Outcome ExplainLinkFailure(std::string_view log, const SourceProgram& program);

}  // namespace warpsmith
