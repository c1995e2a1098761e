// The messages between a workspace's commands in the sandbox and the episode's endpoint. Pure.
//
//   GET  /attempts/          returns the WorkspaceState.
//   POST /attempts/COMMAND   takes the arguments of a call, and returns the call with its result.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "policy/agent/core/attempt_log.h"

namespace warpsmith {

struct WorkspaceRules {
  std::string main_file;
  int64_t evaluations = 0;  // The value 0 sets no limit.
  uint32_t cases = 0;       // The instructions list this many.
};

struct WorkspaceState {
  WorkspaceRules rules;
  AttemptLog attempts;
};

[[nodiscard]] std::string EncodeWorkspaceState(const WorkspaceRules& rules,
                                               const AttemptLog& attempts);
[[nodiscard]] Result<WorkspaceState> DecodeWorkspaceState(std::string_view body);

// Returns the evaluation that an untrusted request asks for. kInvalidInput: the message is for the
// agent.
[[nodiscard]] Result<ToolRequest> ReadAttemptRequest(const std::string& command,
                                                     std::string_view body,
                                                     const WorkspaceRules& rules);

struct AttemptResult {
  ToolCall call;
  int status = 0;  // This is the command's exit status.
};

// `attempts` includes the call.
[[nodiscard]] std::string EncodeAttemptResult(const ToolCall& call, const WorkspaceRules& rules,
                                              const AttemptLog& attempts);
[[nodiscard]] Result<AttemptResult> DecodeAttemptResult(std::string_view body);

// Returns the line that follows a command's verdicts.
[[nodiscard]] std::string StandingLine(const WorkspaceRules& rules, const AttemptLog& attempts);

}  // namespace warpsmith
