// Tells whether a run's episodes have stopped making steps. Pure.
//
// A reply may take a second or half an hour, so the limit follows the longest silence that the run
// has had. A restarted coordinator learns it again.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <variant>

#include "common/base/clock.h"
#include "common/model/outcomes/outcome.h"
#include "schema/trajectory.h"

namespace warpsmith {

// A reply that timed out, and its masked turn, are steps too.
[[nodiscard]] inline bool IsProgress(const Step& step) {
  if (const auto* reply = std::get_if<Generation>(&step))
    return reply->stop != GenerationStop::kInterrupted;
  const auto* judged = std::get_if<Judged>(&step);
  return judged == nullptr || IsRewarded(judged->evaluation.outcome);
}

class StallClock {
 public:
  static constexpr Duration kShortestStall = std::chrono::minutes(1);
  // This also applies before the first step.
  static constexpr Duration kLongestStall = std::chrono::minutes(30);
  static constexpr int kTimesLongestSilence = 3;

  // Only the time in which the run has open episodes counts.
  void Observe(TimePoint now, bool has_episodes) {
    if (!has_episodes || !since_) since_ = has_episodes ? std::optional(now) : std::nullopt;
  }
  void Progress(TimePoint now) {
    if (since_ && !Stalled(now))
      longest_silence_ = std::max(longest_silence_.value_or(Duration()), now - *since_);
    since_ = now;
  }

  // Returns for how long the run has stalled, if it has.
  [[nodiscard]] std::optional<Duration> Stalled(TimePoint now) const {
    const Duration limit =
        std::clamp(kTimesLongestSilence * longest_silence_.value_or(kLongestStall), kShortestStall,
                   kLongestStall);
    return since_ && now - *since_ >= limit ? std::optional(now - *since_) : std::nullopt;
  }

 private:
  std::optional<TimePoint> since_;
  std::optional<Duration> longest_silence_;
};

}  // namespace warpsmith
