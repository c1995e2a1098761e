// warpsmith optimize: a faster module from a PyTorch module. The package's warpsmith.optimizer does
// the work, for this command and for the Python function alike.
#pragma once

#include <functional>

#include "common/base/result.h"

namespace CLI {  // NOLINT(readability-identifier-naming)
class App;
}  // namespace CLI

namespace warpsmith {

// Adds the subcommand to `app`. Parsing its command line sets `*action`, which replaces this
// process with Python and returns only an error.
void AddOptimize(CLI::App* app, std::function<Result<int>()>* action);
// Adds `warpsmith kernel-store` in the same way.
void AddKernelStore(CLI::App* app, std::function<Result<int>()>* action);

}  // namespace warpsmith
