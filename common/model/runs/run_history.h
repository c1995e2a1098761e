// Decides which checkpoints a store can continue from after it was restored from a backup. Pure.
//
// A checkpoint that was trained after the backup holds trajectories that the store has lost. The
// store issues their sequence numbers again, so such weights must never be trained further.
#pragma once

#include <optional>
#include <string_view>

#include "schema/learner.h"

namespace warpsmith {

// Reads INCARNATION.STEP, which names a checkpoint's files.
[[nodiscard]] std::optional<PolicyVersion> ParseVersion(std::string_view text);

// Returns null if the store was never restored, or does not know the run.
[[nodiscard]] const RunHistory* FindRunHistory(const ClusterFacts& facts, RunId run);

enum class CheckpointStanding : uint8_t {
  kUsable,
  // The store's last learner wrote it after its last report. It is usable if IsWithin holds.
  kUnreported,
  kLost,
};
// All checkpoints of a run without a history are usable.
[[nodiscard]] CheckpointStanding StandingOfCheckpoint(const ClusterFacts& facts, RunId run,
                                                      const PolicyVersion& version);

// Returns whether the store has all trajectories that a checkpoint with this watermark has passed.
[[nodiscard]] bool IsWithin(const TrainingWatermark& watermark, const RunHistory& history);

}  // namespace warpsmith
