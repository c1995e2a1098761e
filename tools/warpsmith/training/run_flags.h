// Declares the commands that submit, steer and show runs.
#pragma once

#include "tools/warpsmith/subcommand.h"

namespace warpsmith {

void AddRuns(CLI::App* app, Invocation* action);
void AddLanguageModels(CLI::App* app, Invocation* action);

}  // namespace warpsmith
