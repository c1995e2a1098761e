#include "worker/core/steps_log.h"

#include <algorithm>

#include "common/model/episodes/trajectory.h"

namespace warpsmith {
namespace {

constexpr size_t kMessageBytes = kMaxStepBytes;  // of several steps; one alone may have as many
constexpr int kMostDoublings = 3;                // of the delay

}  // namespace

void StepsLog::End(int64_t finished_at_ms) { finished_at_ms_ = finished_at_ms; }

void StepsLog::Acknowledge(TimePoint now, const AckSteps& ack) {
  const uint32_t before = first_;
  while (!steps_.empty() && first_ < ack.next) {
    steps_.pop_front();
    ++first_;
  }
  unsent_ = std::max(unsent_, first_);
  if (ack.ended && finished_at_ms_ && steps_.empty()) end_known_ = true;
  if (first_ == before) return;
  resends_ = 0;
  resend_at_ = now + resend_after_;
}

void StepsLog::SendAllAgain() {
  unsent_ = first_;
  end_sent_ = false;
  resends_ = 0;
}

std::optional<StepsDone> StepsLog::Due(TimePoint now) {
  if (!open()) return std::nullopt;
  const bool waits = unsent_ > first_ || end_sent_;
  if (waits && now >= resend_at_) {
    unsent_ = first_;
    end_sent_ = false;
    resends_ = std::min(resends_ + 1, kMostDoublings);
  } else if (all_sent() || (waits && resends_ > 0)) {
    return std::nullopt;
  }
  if (unsent_ == first_) resend_at_ = now + resend_after_ * (1 << resends_);
  StepsDone message{.first = unsent_};
  size_t bytes = 0;
  while (unsent_ < end()) {
    const Step& step = at(unsent_);
    bytes += BytesOf(step);
    if (!message.steps.empty() && bytes > kMessageBytes) break;
    message.steps.push_back(step);
    ++unsent_;
  }
  if (finished_at_ms_ && unsent_ == end()) {
    message.ended = end_sent_ = true;
    message.finished_at_ms = *finished_at_ms_;
  }
  return message;
}

std::optional<TimePoint> StepsLog::NextDue() const {
  if (!open()) return std::nullopt;
  return resend_at_;
}

}  // namespace warpsmith
