// Chooses the checkpoint that `warpsmith export` writes as a model, and keeps it readable while the
// learner prunes its checkpoints.
#pragma once

#include <filesystem>
#include <memory>

#include "common/base/result.h"
#include "learner/shell/checkpoints.h"

namespace warpsmith {

struct ExportWeights {
  std::filesystem::path path;
  std::shared_ptr<const void> pin;  // No pruning removes `path` while this exists.
};

// Returns the verified weights of a checkpoint in a learner's directory. Fails with kNotFound if
// the run's checkpoints are elsewhere, and with kInvalidInput if it does not keep the chosen one.
// The weights of an unfinished run are pinned with hard links, unless the directory is read-only.
[[nodiscard]] Result<ExportWeights> WeightsToExport(const std::filesystem::path& directory,
                                                    const CheckpointChoice& choice);

// Removes the links of exports that were killed, unless an export is running. It also creates the
// folder for such links and its lock, so that the learner owns them, whichever user exports.
void RemoveAbandonedPins(const std::filesystem::path& directory);

}  // namespace warpsmith
