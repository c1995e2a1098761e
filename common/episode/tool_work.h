// The tools that a policy may call (common/model/tool.h): what a device has to do for an answer,
// and what the policy is told then. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "schema/trajectory.h"

namespace warpsmith {

// An evaluation that an episode waits for: of the candidate that its policy wants judged, or of one
// that it called a tool with.
struct WantedEvaluation {
  std::string candidate;
  Depth depth = Depth::kScreen;
  bool compile_only = false;
  bool profile = false;
  std::vector<int64_t> look;  // a wrong output is shown from this element on
};

// What the call needs. kInvalidInput: what is wrong with it, for whoever made it.
Result<WantedEvaluation> ReadCall(const ToolRequest& request);

// What came of it, in words.
std::string ToldOf(const WantedEvaluation& wanted, const Evaluation& evaluation);

// Returns the step that answers the call.
[[nodiscard]] ToolCall AnswerOfCall(const ToolRequest& request, const WantedEvaluation& wanted,
                                    const Evaluation& evaluation);

}  // namespace warpsmith
