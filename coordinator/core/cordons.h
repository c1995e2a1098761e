// Who gets no new work: workers and devices that an operator has cordoned, and devices that lose
// too many attempts. Those prove themselves after a while: they get one job at a time until one
// brings a verdict; until then each loss doubles the wait.
//
// The rule for devices looks at a sliding window. What happens at one moment counts once, however
// many jobs it hits: a worker that dies with all that it held has failed once. A job also counts
// once, so that no single submission can cordon a device.
#pragma once

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/clock.h"
#include "coordinator/core/record.h"

namespace warpsmith {

struct CordonRule {
  Duration window = std::chrono::minutes(10);
  int least = 4;       // losses in the window, and ... 0: no device is cordoned but by hand
  double share = 0.5;  // ... of losses and verdicts together: then it is cordoned
  Duration first_wait = std::chrono::minutes(1);     // until it may try one job; doubles ...
  Duration longest_wait = std::chrono::minutes(32);  // ... up to this
  Duration forget = std::chrono::hours(24);  // a device that nobody has tried for so long is gone
};

// Pure; not shared among threads. `what` names a worker's place or a device. What changes is given
// back, to be made durable.
class Cordons {
 public:
  explicit Cordons(CordonRule rule) : rule_(rule) {}
  void Restore(const CordonChanged& cordon, TimePoint now);

  // An attempt was lost there / a candidate got its verdict there.
  std::optional<CordonChanged> Lost(const std::string& what, const std::string& why, TimePoint now,
                                    int64_t wall_ms, std::optional<JobId> job = std::nullopt);
  std::optional<CordonChanged> Judged(const std::string& what, TimePoint now);

  // By hand. Nothing: it is so already.
  std::optional<CordonChanged> Close(const std::string& what, const std::string& why,
                                     int64_t wall_ms, bool gpu_fault = false);
  std::optional<CordonChanged> Lift(const std::string& what);

  // Those of devices that are gone.
  std::vector<CordonChanged> ForgetOld(TimePoint now);

  bool empty() const { return closed_.empty(); }
  std::vector<const CordonChanged*> all() const;
  const CordonChanged* Find(const std::string& what) const;
  // Whether it may have one job at a time.
  bool MayTry(const std::string& what, TimePoint now) const;
  // When the next one may try, after `now`.
  std::optional<TimePoint> NextDeadline(TimePoint now) const;

 private:
  struct Closed {
    CordonChanged cordon;
    Duration wait{};
    TimePoint until{};  // not by hand: then it may try
  };
  struct Moment {
    TimePoint when;
    int lost = 0;
    int judged = 0;
    std::optional<JobId> job = std::nullopt;  // It was lost.
  };
  std::deque<Moment>& Window(const std::string& what, TimePoint now);

  CordonRule rule_;
  std::map<std::string, Closed> closed_;
  std::map<std::string, std::deque<Moment>> seen_;
};

}  // namespace warpsmith
