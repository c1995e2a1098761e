// `warpsmith samples` lists a run's episodes with their rewards, advantages and fates.
#pragma once

#include <functional>

#include "common/base/result.h"

namespace CLI {  // NOLINT(readability-identifier-naming)
class App;
}  // namespace CLI

namespace warpsmith {

// Adds the subcommand to `app`. Parsing its command line sets `*action`.
void AddSamples(CLI::App* app, std::function<Result<int>()>* action);

}  // namespace warpsmith
