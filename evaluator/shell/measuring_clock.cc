#include "evaluator/shell/measuring_clock.h"

#include "common/runtime/log.h"

namespace warpsmith {
namespace {

// Long enough that trying costs nothing, and that few evaluations are made twice.
constexpr Duration kRest = std::chrono::minutes(5);

}  // namespace

void MeasuringClock::Rest(const std::string& why, TimePoint now) {
  LogWarn("clock_observed", {{"why", why}});
  lock_->GiveBack();  // or it would change under the next measurement
  rests_until_ = now + kRest;
}

uint32_t MeasuringClock::Begin(TimePoint now) {
  if (!lock_ || now < rests_until_) return 0;
  auto gpu = lock_->Begin();
  if (!gpu) {
    Rest(gpu.error().message, now);
    return 0;
  }
  measuring_ = true;
  if (gpu->hold != ClockHold::kUnverified) return gpu->locked_mhz;
  End(Infrastructure{InfrastructureKind::kClocksUnverified,
                     "clockd sees " + std::to_string(gpu->sm_clock_mhz) + " MHz"},
      now);
  return 0;
}

bool MeasuringClock::End(const Outcome& outcome, TimePoint now) {
  if (!std::exchange(measuring_, false)) return true;
  auto gpu = lock_->End();
  if (!gpu) {
    Rest(gpu.error().message, now);
    return false;
  }
  state_ = std::move(*gpu);
  const auto* failed = std::get_if<Infrastructure>(&outcome);
  if (failed == nullptr || failed->kind != InfrastructureKind::kClocksUnverified) return true;
  state_->hold = ClockHold::kUnverified;
  Rest("locked at " + std::to_string(state_->locked_mhz) + " MHz: " + failed->detail, now);
  return false;
}

}  // namespace warpsmith
