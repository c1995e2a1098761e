// Says now and then in the log how many messages a socket has not taken. One thread.
#pragma once

#include "common/net/transport.h"
#include "common/runtime/log.h"

namespace warpsmith {

class UnsentLog {
 public:
  // `to`: who is at the other end.
  explicit UnsentLog(const char* to) : to_(to) {}

  // At most once a minute, and only where there were more. That somebody is away is everyday life.
  void Look(TimePoint now, const TransportCounters& counters) {
    const bool full = counters.unsent_full != said_.unsent_full;
    if ((!full && counters.unsent_away == said_.unsent_away) || now < next_) return;
    said_ = counters;
    next_ = now + std::chrono::minutes(1);
    Log(full ? LogLevel::kWarn : LogLevel::kInfo, "unsent",
        {{"to", to_}, {"full", counters.unsent_full}, {"away", counters.unsent_away}});
  }

 private:
  const char* to_;
  TransportCounters said_;
  TimePoint next_{};
};

}  // namespace warpsmith
