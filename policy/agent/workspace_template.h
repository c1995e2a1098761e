// Renders what an agent finds in a new workspace. The templates get the data of a model's prompt
// (policy/llm/core/prompt_data.h), and `workspace` with `file`, `problem`, `evaluations`,
// `time_limit_s`, `context_tokens`, `queries`, `baseline_times`, `times_holdout`, `opponent` and
// `opponent_note`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "policy/agent/core/attempt_routes.h"
#include "policy/agent/workspace_folder.h"
#include "policy/llm/core/prompt_data.h"
#include "policy/llm/prompt_renderer.h"

namespace warpsmith {

struct WorkspaceSettings {
  std::string form;
  // A script runs this program with the words `attempt`, its own name and its folder.
  std::string program;
  std::string start = {};                 // The starting file is an outline if this is empty.
  int64_t evaluations = 0;                // 0 means no limit.
  int64_t time_limit_s = 0;               // 0 means no limit.
  int64_t context_tokens = 0;             // 0 means unknown.
  std::vector<std::string> queries = {};  // These of kAgentQueries become commands.
  std::string baseline_times = {};        // This is the answer to that query, if it is known.
  bool times_holdout = false;             // `measure` also verifies and times the holdout cases.
  StartingKernels shown = {};
  std::string opponent = {};  // This names the code to beat, or is empty if that is PyTorch.
  std::string opponent_note = {};
};

struct Workspace {
  WorkspaceFiles files;
  std::string prompt;  // This is the agent's first message.
};

// Returns the name of the file that the agent edits.
[[nodiscard]] std::string MainFileOf(std::string_view form);

[[nodiscard]] WorkspaceRules RulesOfWorkspace(const Task& task, DeviceKind device,
                                              std::string main_file, int64_t evaluations);

// kInvalidInput: the task has no such form, or a template is wrong.
[[nodiscard]] Result<Workspace> RenderWorkspace(PromptRenderer& renderer, const Task& task,
                                                const DeviceFacts& device,
                                                const WorkspaceSettings& settings);

}  // namespace warpsmith
