// Detects time in which this process did not run, as after SIGSTOP, `scontrol suspend` or
// `docker pause`. The steady clock counts that time, and a frozen cgroup gets no signal. A thread
// therefore reads the clock at short intervals, and a long gap between two readings is a
// suspension.
#pragma once

#include <chrono>

#include "common/base/clock.h"

namespace warpsmith {

// A cgroup's CPU quota stops a process for less than this.
constexpr Duration kShortestSuspension = std::chrono::milliseconds(200);

// Returns the sum of all suspensions since the first call, including one that has just ended. The
// first call starts the thread, so the process must not fork without exec afterwards. Thread-safe.
[[nodiscard]] Duration SuspendedTime();

// A steady clock that stands still while the process is suspended. Its times cannot be compared
// with those of SystemClock.
class RunningClock : public Clock {
 public:
  [[nodiscard]] TimePoint Now() const override;
};

}  // namespace warpsmith
