// Finds a run's checkpoints among its newest, its best and its history. These functions change
// nothing, so a learner may be training meanwhile.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

#include "common/base/result.h"
#include "learner/shell/checkpoints.h"
#include "schema/transfer.h"

namespace warpsmith {

// Lists a run in the learner's `directory`. Fails with kNotFound if it has no checkpoint there.
[[nodiscard]] Result<KeptCheckpoints> ListKeptCheckpoints(const std::filesystem::path& directory,
                                                          RunId run);

// Returns the folder and the version of a step's checkpoint, whose weights may be only in object
// storage.
struct CheckpointPlace {
  std::filesystem::path folder;
  PolicyVersion version;
};
[[nodiscard]] std::optional<CheckpointPlace> PlaceOfStep(const std::filesystem::path& directory,
                                                         RunId run, uint64_t step);

// Returns the folder and the version of a step's, the best or the newest checkpoint. Fails with
// kInvalidInput, which lists the kept steps, if the run does not keep the step. Fails with
// kNotFound if the directory has no such checkpoint, or only the manifest of the step.
[[nodiscard]] Result<CheckpointPlace> PlaceOfChoice(const std::filesystem::path& directory,
                                                    const CheckpointChoice& choice);

// Returns the verified weights at that place.
[[nodiscard]] Result<std::filesystem::path> WeightsOfChoice(const std::filesystem::path& directory,
                                                            const CheckpointChoice& choice);

}  // namespace warpsmith
