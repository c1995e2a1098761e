// warpsmith score: scores a model or existing answers on a set of problems (docs/scoring.md).
#pragma once

#include "common/base/result.h"
#include "tools/warpsmith/score/options.h"

namespace warpsmith {

// Returns the exit status.
[[nodiscard]] Result<int> RunScore(const ScoreOptions& options);

}  // namespace warpsmith
