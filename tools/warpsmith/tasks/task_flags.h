// Declares the commands that check and synthesize suites.
#pragma once

#include "tools/warpsmith/subcommand.h"

namespace warpsmith {

void AddLint(CLI::App* app, Invocation* action);
void AddSynthesize(CLI::App* app, Invocation* action);

}  // namespace warpsmith
