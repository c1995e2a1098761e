// `warpsmith workspace` makes a folder for a coding agent, and `warpsmith attempt` is what that
// folder's commands run (docs/agents.md).
#pragma once

#include "common/episode/tool_work.h"
#include "tools/warpsmith/subcommand.h"
#include "tools/warpsmith/workspace/workspace_record.h"

namespace warpsmith {

void AddWorkspace(CLI::App* app, Invocation* action);
void AddAttempt(CLI::App* app, Invocation* action);

// Evaluates a kernel where the workspace says, without adding an attempt.
[[nodiscard]] Result<Evaluation> EvaluateInWorkspace(const WorkspaceRecord& record,
                                                     const WantedEvaluation& wanted);

}  // namespace warpsmith
