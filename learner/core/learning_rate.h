// The learning-rate schedule, which scales the policy's and the critic's rates alike. Pure.
//
//   warm-up   (done + 1) / lr_warmup_steps, while that is below 1
//   decay     from 1 at done = lr_warmup_steps to min_lr_ratio at done = lr_decay_steps, along a
//             line or half a cosine period
#pragma once

#include <cstdint>

#include "schema/run.h"

namespace warpsmith {

// Returns the factor for the step that follows `done` steps. The algorithm was checked.
[[nodiscard]] double LearningRateScale(const Algorithm& algorithm, uint64_t done);

}  // namespace warpsmith
