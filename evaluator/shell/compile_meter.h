// Measures the time that counts toward a compilation's limit.
//
// That is the CPU time of the compiler's processes, and the time in which all of them sleep, as
// when a source includes a pipe. Waits for a core or for the disk are the machine's, and do not
// count.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <optional>

#include "common/base/clock.h"
#include "evaluator/sandbox/process_usage.h"

namespace warpsmith {

// The caller must sample once per kPeriod while the compiler works. Thread-compatible.
class CompileMeter {
 public:
  static constexpr Duration kPeriod = std::chrono::milliseconds(100);

  // `leader` leads the compiler's process group.
  explicit CompileMeter(pid_t leader) : leader_(leader), sampled_(SystemClock().Now()) {}

  void Sample();
  // The result is accurate to about kPeriod.
  [[nodiscard]] Duration charged() const { return charged_; }
  // Returns the wall time up to the last sample, without the times at which the caller did not run.
  [[nodiscard]] Duration waited() const { return waited_; }

 private:
  pid_t leader_;
  ProcessGroupIndex groups_;
  TimePoint sampled_;
  std::optional<Duration> first_cpu_time_;
  Duration waited_{}, asleep_{}, last_reading_{}, charged_{};
};

}  // namespace warpsmith
