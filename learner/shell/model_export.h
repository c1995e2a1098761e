// Chooses the checkpoint that `warpsmith export` writes as a model.
#pragma once

#include <filesystem>

#include "common/base/result.h"
#include "schema/learner.h"

namespace warpsmith {

// Returns the verified weights of a run's newest or best checkpoint in a learner's directory.
// Fails with kNotFound if the run has no checkpoint there, and with kInvalidInput if it has no
// best.
[[nodiscard]] Result<std::filesystem::path> WeightsToExport(const std::filesystem::path& directory,
                                                            RunId run, bool best);

}  // namespace warpsmith
