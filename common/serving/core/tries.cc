#include "common/serving/core/tries.h"

#include <algorithm>
#include <utility>

namespace warpsmith {
namespace {

// The wait for a paused server grows with the pause, so a request starts soon after a pause of any
// length, and the server does not tokenize the same prompt hundreds of times a second.
constexpr int kPauseToWaitRatio = 8;
constexpr Duration kShortestPausedWait = std::chrono::milliseconds(2);
constexpr Duration kLongestPausedWait = std::chrono::seconds(1);

}  // namespace

TryEnd::Kind KindOfStatus(int status) {
  switch (status) {
    case 408:
    case 425:
    case 429:
    case 502:
    case 503:
    case 504:
    case 529: return TryEnd::Kind::kAway;
    default: break;
  }
  if (status >= 200 && status < 300) return TryEnd::Kind::kReplied;
  return status >= 400 && status < 500 ? TryEnd::Kind::kRefused : TryEnd::Kind::kBroken;
}

AfterTry Tries::After(TimePoint now, const TryEnd& end, std::optional<TimePoint> last_output) {
  const TimePoint previous_end = std::exchange(last_end_, now);
  if (end.out_of_quota) return AfterTry::kRefused;
  if (end.kind == TryEnd::Kind::kPaused) {
    paused_since_ = paused_since_.value_or(now);
    wait_ = std::clamp<Duration>((now - *paused_since_) / kPauseToWaitRatio, kShortestPausedWait,
                                 kLongestPausedWait);
    return now - *paused_since_ <= rules_.patience ? AfterTry::kAgain : AfterTry::kRefused;
  }
  paused_since_.reset();
  if (count_ > 0) waited_ += count_ + 1 < rules_.broken ? wait_ : now - previous_end;
  if (end.status == 429 && last_output && *last_output > previous_end) waited_ = {};
  wait_ = std::min(rules_.longest_backoff, rules_.backoff * (1 << std::min(count_++, 20)));
  if (end.retry_after) wait_ = std::max(wait_, *end.retry_after);
  const bool patient = waited_ + wait_ <= rules_.patience;
  switch (end.kind) {
    case TryEnd::Kind::kReplied: return AfterTry::kDone;
    case TryEnd::Kind::kRefused: {
      const bool hopeless = end.rejects_field || (end.status >= 401 && end.status <= 404);
      return hopeless ? AfterTry::kRefused : AfterTry::kLost;
    }
    case TryEnd::Kind::kBroken:
      return ++broken_ < rules_.broken && patient ? AfterTry::kAgain : AfterTry::kLost;
    case TryEnd::Kind::kPaused:
    case TryEnd::Kind::kAway: break;
  }
  if (patient) return AfterTry::kAgain;
  return last_output && *last_output > began_ ? AfterTry::kLost : AfterTry::kRefused;
}

}  // namespace warpsmith
