// Energy per call, from the device's energy counter. It is never part of a verdict, because the
// outputs of the measured loop are not checked. Only a user's reward formula can depend on it.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <span>

#include "common/base/clock.h"
#include "evaluator/oracle/bench.h"
#include "evaluator/oracle/timed_baseline.h"

namespace warpsmith {

// NVML updates its counter every 20 to 100 ms, so the loop spans at least five updates.
constexpr Duration kEnergyWindow = std::chrono::milliseconds(500);

// Runs `batch` repeatedly, and returns the joules of one batch. The measured interval starts and
// ends at an update of the counter, so its error is the length of a batch and not the counter's
// period. Returns nothing if `batch` returns false, or if the counter fails, stalls or is reset.
[[nodiscard]] std::optional<double> JoulesPerBatch(
    const std::function<std::optional<double>()>& counter_joules,
    const std::function<bool()>& batch, const Clock& clock);

// Adds the energy of the candidate and of each baseline to one case's `measurements`, which are
// against `eager` and then against `others`. The runner must hold `sets` filled buffer sets.
// It adds nothing on a device without a counter, or for a task that updates its inputs in place,
// whose values would drift in the loop. Returns an outcome if the candidate fails in the loop.
[[nodiscard]] Ending AddEnergy(Bench& bench, size_t sets, const TimedBaseline& eager,
                               std::span<const TimedBaseline> others,
                               std::span<Measurement> measurements);

}  // namespace warpsmith
