// The command line of `warpsmith`.
#pragma once

#include <initializer_list>

#include "tools/warpsmith/subcommand.h"

namespace warpsmith {

using AddCommands = void (*)(CLI::App* app, Invocation* action);

// Runs the one of `commands` that the arguments name, and returns the exit status.
int RunCommand(int argc, const char* const* argv, std::initializer_list<AddCommands> commands);

}  // namespace warpsmith
