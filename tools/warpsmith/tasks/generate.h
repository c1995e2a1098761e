// `warpsmith generate`: writes the fusion generator's candidates for tasks
// (docs/optimize.md#kernel-generator).
#pragma once

#include "tools/warpsmith/subcommand.h"

namespace warpsmith {

void AddGenerate(CLI::App* app, Invocation* action);

}  // namespace warpsmith
