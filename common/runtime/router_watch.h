// What a listening socket has counted, for other threads and, now and then, for the log: messages
// that did not go out, and strangers (port scans, peers without a key, connections that hold too
// much).
#pragma once

#include <mutex>

#include "common/net/transport.h"
#include "common/runtime/log.h"
#include "common/runtime/unsent_log.h"

namespace warpsmith {

class RouterWatch {
 public:
  // `peers`: who connects to it.
  explicit RouterWatch(const char* peers) : unsent_(peers) {}

  // Of the socket's thread. Logs at most once a minute, and only where there were more.
  void Look(TimePoint now, const TransportCounters& counters) {
    {
      const std::scoped_lock lock(mutex_);
      counters_ = counters;
    }
    unsent_.Look(now, counters);
    const uint64_t strangers =
        counters.failed_handshakes + counters.malformed + counters.turned_away;
    if (strangers == said_ || now < next_) return;
    said_ = strangers;
    next_ = now + std::chrono::minutes(1);
    LogWarn("strangers", {{"failed_handshakes", counters.failed_handshakes},
                          {"malformed", counters.malformed},
                          {"over_limits", counters.turned_away}});
  }

  // As of the last look. Thread-safe.
  TransportCounters counters() const {
    const std::scoped_lock lock(mutex_);
    return counters_;
  }

 private:
  UnsentLog unsent_;
  uint64_t said_ = 0;
  TimePoint next_{};
  mutable std::mutex mutex_;  // of counters_
  TransportCounters counters_;
};

}  // namespace warpsmith
