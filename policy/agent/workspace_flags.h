// The command line of a workspace's commands, which both programs that run them share.
#pragma once

#include "policy/agent/workspace_command.h"

namespace CLI {
class App;
}  // namespace CLI

namespace warpsmith {

// `command` must outlive `app`.
void AddWorkspaceCommandFlags(CLI::App& app, WorkspaceCommand& command);

}  // namespace warpsmith
