// Declares the commands that start, check and maintain a cluster.
#pragma once

#include "tools/warpsmith/subcommand.h"

namespace warpsmith {

void AddDoctor(CLI::App* app, Invocation* action);
void AddBackups(CLI::App* app, Invocation* action);
void AddKeys(CLI::App* app, Invocation* action);
void AddServing(CLI::App* app, Invocation* action);
void AddWorkers(CLI::App* app, Invocation* action);

}  // namespace warpsmith
