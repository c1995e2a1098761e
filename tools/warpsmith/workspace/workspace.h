// `warpsmith workspace` makes a folder for a coding agent, and `warpsmith attempt` is what that
// folder's commands run (docs/agents.md).
#pragma once

#include "tools/warpsmith/subcommand.h"

namespace warpsmith {

void AddWorkspace(CLI::App* app, Invocation* action);
void AddAttempt(CLI::App* app, Invocation* action);

}  // namespace warpsmith
