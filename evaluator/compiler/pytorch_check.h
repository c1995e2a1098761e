// Checks that a solution's host code compiles against PyTorch's real headers. The stand-ins declare
// more than those headers do, and less, so only this check can blame the author.
#pragma once

#include <optional>

#include "devices/host/tool_process.h"
#include "evaluator/compiler/pytorch_headers.h"
#include "evaluator/source/program.h"

namespace warpsmith {

// Returns nothing if the code compiles. A CompileError holds the real compiler's message.
[[nodiscard]] std::optional<Outcome> CheckAgainstPyTorch(const SourceFiles& files,
                                                         const PyTorchUnit& unit,
                                                         const PyTorchHeaders& headers,
                                                         ToolLimits limits);

}  // namespace warpsmith
