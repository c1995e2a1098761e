// `warpsmith kernel` writes a kernel of a run, a score or a workspace as a record that
// `warpsmith.load_kernel` takes (docs/api.md).
#pragma once

#include "tools/warpsmith/subcommand.h"

namespace warpsmith {

void AddKernelExport(CLI::App* app, Invocation* action);

}  // namespace warpsmith
