// The limits on how far sampling runs ahead of training (docs/training.md#staleness).
#pragma once

#include <cstdint>

namespace warpsmith {

// The limit of a run file without `staleness` never exceeds this. AReaL (Fu et al., 2025) reports
// that the decoupled PPO loss starts to lose accuracy at 16.
constexpr int32_t kMaxAdaptiveStaleness = 16;

// No group starts while so many batches have finished: one in training, and two that wait. An
// episode outlasts several steps, so with a smaller reserve a slow trainer would run out of
// batches.
constexpr int32_t kMaxFinishedBatches = 3;

}  // namespace warpsmith
