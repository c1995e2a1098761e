#include "evaluator/shell/compile_meter.h"

#include <algorithm>
#include <utility>

namespace warpsmith {

void CompileMeter::Sample() {
  const TimePoint now = SystemClock().Now();
  const Duration period = std::min(now - std::exchange(sampled_, now), 2 * kPeriod);
  waited_ += period;
  groups_.Refresh();
  ProcessActivity all;
  for (const pid_t process : groups_.ProcessesUnder(leader_)) {
    const ProcessActivity one = ActivityOf(process);
    all.cpu_time += one.cpu_time;
    all.has_work |= one.has_work;
  }
  // A child serves many compilations, so only the growth of its CPU time counts.
  if (!first_cpu_time_) first_cpu_time_ = all.cpu_time;
  if (!all.has_work) asleep_ += period;
  // A process that is reaped during a sample may count twice, so two samples must agree.
  const Duration reading = all.cpu_time - *first_cpu_time_ + asleep_;
  charged_ = std::max(charged_, std::min(reading, std::exchange(last_reading_, reading)));
}

}  // namespace warpsmith
