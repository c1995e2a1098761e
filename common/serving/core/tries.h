// What follows from one try of a request to a model's server. Pure.
//
//   how it ended                         what then
//   a whole reply                        done
//   no connection, 429, 502-504, 529     again, as long as patience lasts
//   503 from a paused server             the same, but at short intervals
//   500, or a reply that breaks off,     again, `broken` times; then the turn is lost, and is
//   is late, too large or none at all    masked
//   401 to 404, an exhausted quota or    refused: nothing helps but the operator
//   an unsupported field
//   any other 4xx                        lost
//
// Patience measures the lack of progress. It does not count the time for which the server worked on
// the first tries, nor a rate limit while the server generates for other requests.
#pragma once

#include <optional>
#include <string>

#include "common/base/clock.h"

namespace warpsmith {

struct TryRules {
  int broken = 3;                                      // tries that may break
  Duration backoff = std::chrono::seconds(1);          // before the second try; doubles,
  Duration longest_backoff = std::chrono::minutes(1);  // up to this
  Duration patience = std::chrono::minutes(20);
};

// How a try ended.
struct TryEnd {
  enum class Kind { kReplied, kAway, kPaused, kBroken, kRefused } kind = Kind::kReplied;
  int status = 0;                       // of HTTP; 0: there was none
  std::optional<Duration> retry_after;  // as the server asks
  bool out_of_quota = false;            // Waiting would not help, though the status may be 429.
  bool rejects_field = false;           // Every request of the run has the field.
};
// By the status of a whole answer; 2xx is kReplied, whatever the body holds.
TryEnd::Kind KindOfStatus(int status);

enum class AfterTry { kDone, kAgain, kLost, kRefused };

class Tries {
 public:
  Tries(const TryRules& rules, TimePoint began) : rules_(rules), began_(began), last_end_(began) {}

  // `last_output` is when the server last generated anything, for any request. While it does, a
  // request that runs out of patience loses only its turn.
  AfterTry After(TimePoint now, const TryEnd& end, std::optional<TimePoint> last_output);
  // After kAgain: how long to wait.
  Duration wait() const { return wait_; }

 private:
  TryRules rules_;
  TimePoint began_, last_end_;
  Duration waited_{};  // This time counts against the patience.
  int count_ = 0, broken_ = 0;
  Duration wait_{};
  std::optional<TimePoint> paused_since_;
};

}  // namespace warpsmith
