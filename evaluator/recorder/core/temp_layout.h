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
// expose overruns and uninitialized reads. Otherwise all allocations share one temp, in which an
// allocation occupies its range from its first step to its last. An allocation whose address is
// uploaded to device memory occupies its range until the end.
//
// The result is ResourceError if the temps still exceed `limit_bytes`. The layout leaves room for
// `spare_buffers` more buffers.
[[nodiscard]] std::optional<Outcome> LayOutTemps(uint64_t limit_bytes, ResolvedPlan& plan,
                                                 size_t spare_buffers = 0);

}  // namespace warpsmith
