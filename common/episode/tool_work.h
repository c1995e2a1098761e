// The tools that a policy may call (common/model/episodes/tool.h): what a device has to do for an
// answer, and what the policy is told then. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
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
  // These are as in EvaluationOrder. A query also sets `compile_only`.
  uint32_t only_case = 0;
  TaskQuery query = TaskQuery::kNone;
};

// Returns the query that a tool of this name asks, or kNone.
[[nodiscard]] TaskQuery QueryOfTool(std::string_view name);

// What the call needs. kInvalidInput: what is wrong with it, for whoever made it.
// Besides the declared arguments, a workspace's command may pass `case`, `index` for any tool, and
// `file`, which says that the candidate is a file's exact content.
Result<WantedEvaluation> ReadCall(const ToolRequest& request);

// Returns the step that answers the call.
[[nodiscard]] ToolCall AnswerOfCall(const ToolRequest& request, const WantedEvaluation& wanted,
                                    const Evaluation& evaluation);

}  // namespace warpsmith
