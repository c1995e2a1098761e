// Writes the result of a tool call or of a workspace's command for a language model. Pure.
#pragma once

#include <string>

#include "common/episode/tool_work.h"

namespace warpsmith {

// The first line is the verdict. For a timed kernel, it has the speed-up over the faster of eager
// PyTorch and torch.compile, or over eager PyTorch if only that was timed. A `comparison` with an
// opponent precedes that speed-up.
[[nodiscard]] std::string ToolResultText(const WantedEvaluation& wanted,
                                         const Evaluation& evaluation,
                                         const std::string& comparison = "");

}  // namespace warpsmith
