#include "policy/llm/core/slot_estimator.h"

#include <algorithm>

namespace warpsmith {
namespace {

// One reading raises the estimate by at most this share, before and after the replica was full.
constexpr double kLargestFirstRise = 0.25;
constexpr double kLargestRise = 0.05;
// A queue must last this long to lower the estimate.
constexpr double kQueueTurnover = 0.1;
constexpr int kQueueReadings = 3;

}  // namespace

int QueueMargin(int slots) { return std::max(3, slots / 25); }

int LongestQueue(int slots) { return 3 * QueueMargin(slots); }

void SlotEstimator::Advance(double turnover) {
  turnover_since_change_ += turnover;
  if (queue_) queue_->turnover += turnover;
}

void SlotEstimator::Observe(LoadReading reading) {
  is_rising_ = reading.running > slots();
  if (is_rising_) Raise(reading);
  FollowQueue(reading);
}

bool SlotEstimator::is_moving() const {
  return is_rising_ || (queue_ && queue_->most_running < slots());
}

void SlotEstimator::Raise(LoadReading reading) {
  // This worker's own probing cannot explain such a count, so other workers have found the room.
  const bool is_behind = reading.running > slots() + LongestQueue(slots());
  slots_ *= 1 + std::min(turnover_since_change_, has_been_full_ ? kLargestRise : kLargestFirstRise);
  if (is_behind || (reading.waiting > 0 && slots_ > reading.running)) slots_ = reading.running;
  turnover_since_change_ = 0;
}

void SlotEstimator::FollowQueue(LoadReading reading) {
  // Even a server with free slots shows the requests that wait for its next scheduler step.
  if (reading.running == 0 || reading.waiting < QueueMargin(reading.running)) {
    queue_.reset();
  } else if (!queue_ || reading.running > queue_->most_running) {
    queue_ = QueuePeriod{.most_running = reading.running};
  } else if (++queue_->readings >= kQueueReadings && queue_->turnover >= kQueueTurnover) {
    slots_ = queue_->most_running;
    turnover_since_change_ = 0;
    has_been_full_ = true;
    queue_.reset();
  }
}

}  // namespace warpsmith
