// Limits the learner steps of a run by its pause and by its tenant's quota.
//
// A paused run makes no further step. A run on conversations has no episodes that the dispatcher
// could hold back, so its steps are admitted here, shortly before the learner reaches them.
#pragma once

#include <cstdint>
#include <optional>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/outbox.h"

namespace warpsmith {

// Returns false, and spends nothing, if the tenant's quota is too small.
[[nodiscard]] bool SpendQuota(ClusterState& state, Outbox& outbox, const std::string& tenant,
                              int64_t evaluations);

// Returns whether a run on conversations needs another step admitted, so that its learner can go on
// without waiting for the coordinator.
[[nodiscard]] bool NeedsStep(const ClusterState& state, const TrainingRun& run);

// Admits the steps that a run on conversations needs, as far as its tenant's quota allows.
void AdmitSteps(ClusterState& state, Outbox& outbox, TrainingRun& run);

// Returns OpenGroups::last_step.
[[nodiscard]] std::optional<uint64_t> LastAllowedStep(const TrainingRun& run);

}  // namespace warpsmith
