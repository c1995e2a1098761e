// A run's headline figure: the confirmed speed-up of its best kernel. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "schema/client.h"

namespace warpsmith {

struct Headline {
  TaskId task;
  double speedup = 0;
  SpeedupRange interval;
  std::string comparison;
};

// Returns the request whose answer holds an ended run's headline, or nothing if it cannot have one.
// It selects a single row if the status names the best confirmed kernel. A run that was cancelled
// during its confirmations, or that an earlier release ended, needs all of its rows.
[[nodiscard]] std::optional<GetBest> HeadlineRequest(const RunStatus& run);

// Returns the highest confirmed speed-up over all tasks, or nothing if no kernel is confirmed.
// Screened speed-ups never count, because the best of many short timings is biased upward.
[[nodiscard]] std::optional<Headline> HeadlineOf(const BestTable& best);

// Returns the evaluation's measurements, or null if it is not correct or was not timed.
[[nodiscard]] const Correct* TimedOf(const Evaluation& evaluation);

// Returns the comparison that all `measurements` share, or "mixed". Needs at least one.
[[nodiscard]] std::string Together(const std::vector<Measurement>& measurements);

}  // namespace warpsmith
