// In which clock mode a lane judges: `locked` while somebody locks the device's clock and it is
// seen to hold, else `observed`. One evaluation is of one mode, so that candidate and baseline
// always meet at the same clock.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "common/base/clock.h"
#include "devices/device/clock_lock.h"
#include "schema/device.h"
#include "schema/outcome.h"

namespace warpsmith {

// Thread-compatible.
class MeasuringClock {
 public:
  MeasuringClock() = default;  // nobody locks it
  explicit MeasuringClock(std::unique_ptr<ClockLock> lock) : lock_(std::move(lock)) {}

  // Before an evaluation: what the clock is locked at, in MHz; 0: it is observed.
  uint32_t Begin(TimePoint now);
  // After it. False: the clock was locked and did not hold, so the outcome is worth nothing; for a
  // while Begin leaves the clock alone.
  bool End(const Outcome& outcome, TimePoint now);
  // How the GPU was at the last End, once; nothing where its clock was not locked.
  std::optional<GpuState> TakeState() { return std::exchange(state_, std::nullopt); }

 private:
  void Rest(const std::string& why, TimePoint now);

  std::unique_ptr<ClockLock> lock_;
  bool measuring_ = false;
  TimePoint rests_until_{};
  std::optional<GpuState> state_;
};

}  // namespace warpsmith
