// `warpsmith distill` and `warpsmith tiny-model` train a language model from random weights
// (docs/training.md#training-from-random-weights). They run the same pipeline and differ in the
// model's default size.
#pragma once

#include <functional>

#include "common/base/result.h"

namespace CLI {  // NOLINT(readability-identifier-naming)
class App;
}  // namespace CLI

namespace warpsmith {

// Adds both subcommands to `app`. Parsing the command line of one sets `*action`.
void AddDistill(CLI::App* app, std::function<Result<int>()>* action);

}  // namespace warpsmith
