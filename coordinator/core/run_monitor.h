// Keeps a training run's recent steps, and raises and ends its alarms. Pure.
//
// After each step, change_detector.h tests these signals, in which each group has equal weight.
//
//   Alarm                  The mean after the change is         The test covers
//   correctness_collapse   at most half, less 2 points          the whole run
//   entropy_collapse       at most a quarter                    the last 12 steps
//   rising_truncation      at least 10 points higher            the whole run
//   rising_cheats          at least 5 points higher             the whole run
//
// Entropy has a short window, because a healthy policy loses most of it as it converges. An alarm
// ends when the mean of the last 5 steps is nearer to the earlier mean than to that bound. Older
// steps are merged into spans that grow with their age, so a slow change has a less exact start.
#pragma once

#include <cstddef>
#include <cstdint>

#include "schema/learner.h"

namespace warpsmith {

constexpr size_t kRecentSteps = 5;
constexpr size_t kMaxSignalSpans = 32;

// Takes the next step. Returns false, and changes nothing, for a step that is not later than all
// earlier ones, or whose signals are impossible. The alarms test `signals` (task_levels.h).
[[nodiscard]] bool MonitorStep(uint64_t step, const StepRollouts& rollouts,
                               const RolloutSignals& signals, RunMonitorState& state);

// Forgets the steps after this one, to whose weights the run has gone back. Returns whether there
// were any.
[[nodiscard]] bool RewindMonitor(uint64_t step, RunMonitorState& state);

}  // namespace warpsmith
