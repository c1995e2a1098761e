// Declares the commands that evaluate in bulk, or that repeat or explain an evaluation.
#pragma once

#include "tools/warpsmith/subcommand.h"

namespace warpsmith {

void AddRecords(CLI::App* app, Invocation* action);
void AddProfile(CLI::App* app, Invocation* action);
void AddBatch(CLI::App* app, Invocation* action);

}  // namespace warpsmith
