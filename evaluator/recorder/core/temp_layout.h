// Fits a recording's allocations into the temps that a plan may have. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "schema/outcome.h"
#include "schema/plan.h"

namespace warpsmith {

// One message passes all buffers of a plan to the runner, and it carries this many descriptors.
constexpr size_t kMaxRecordedBuffers = 64;

// Rewrites a plan that has one temp per allocation, and drops the temps that no step uses.
//
// Each allocation keeps its own temp if that is affordable, because guard pages and poison then
// expose overruns and uninitialized reads. Otherwise allocations take turns in slots, and each one
// ends where its slot ends. An allocation occupies its slot from its first step to its last, or
// until the end if its address is uploaded to device memory or a setup step prepares it for a timed
// one. Each slot is a temp. If there are too
// many, they share one temp, with gaps between them that the oracle checks.
//
// The result is ResourceError if the live allocations exceed `limit_bytes`, or the slots twice
// that. The layout leaves room for `spare_buffers` more buffers.
[[nodiscard]] std::optional<Outcome> LayOutTemps(uint64_t limit_bytes, ResolvedPlan& plan,
                                                 size_t spare_buffers = 0);

}  // namespace warpsmith
