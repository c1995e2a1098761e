// Declares the flags of `warpsmith eval`.
#pragma once

#include "tools/warpsmith/subcommand.h"

namespace warpsmith {

void AddEval(CLI::App* app, Invocation* action);

}  // namespace warpsmith
