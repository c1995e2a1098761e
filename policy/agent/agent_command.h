// Turns an entry of the model list into what the sandbox starts.
#pragma once

#include <map>
#include <string>

#include "common/base/result.h"
#include "common/serving/agent_list.h"
#include "policy/agent/agent_launch.h"

namespace warpsmith {

[[nodiscard]] std::string AgentProgramPath();

// Finds the agent's program, its interpreter and their installed packages, and makes only those
// readable. kInvalidInput: the program or its interpreter is not installed.
[[nodiscard]] Result<AgentLaunch> LaunchOf(const AgentEntry& agent);

// Replaces each `{NAME}` in the arguments, the environment and the home folder's files. Other
// braces stay, and a value is not searched again. An empty value removes the argument, the variable
// or the file's line that names it.
void FillPlaceholders(const std::map<std::string, std::string>& values, AgentLaunch& launch);

}  // namespace warpsmith
