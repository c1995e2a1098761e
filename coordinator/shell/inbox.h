// What other threads have for the coordinator's loop. Thread-safe.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <vector>

#include "common/base/clock.h"
#include "coordinator/core/event.h"
#include "coordinator/shell/job_store.h"

namespace warpsmith {

class CoordinatorInbox {
 public:
  struct Mail {
    std::vector<Event> events;  // for the core
    Effects answers;            // go out as they are, once the core has heard those
  };

  // Neither blocks: what store and publisher tell is bounded by what they were asked.
  void Post(Event event);
  void Post(Effect answer);
  // What peers said, which nothing else bounds: waits until the loop has taken the round before.
  // Leaves `round` empty.
  void PostRound(std::vector<Event>& round);

  // All that is there, as soon as anything is; nothing after `patience` or Close. `mail` comes
  // empty, and its memory is used again.
  void Take(Mail& mail, Duration patience);
  // Nobody waits any more.
  void Close();

  StoreListener ListenToStore();
  std::function<void(RedisHealth)> ListenToPublisher();

 private:
  std::mutex mutex_;
  std::condition_variable came_, taken_;
  Mail mail_;
  bool holds_round_ = false;
  bool closed_ = false;
};

}  // namespace warpsmith
