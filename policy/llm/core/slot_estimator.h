// Estimates how many sequences one replica decodes at once, from its running and waiting counts.
// The server's limit on sequences or its KV cache sets that number. Pure.
//
// Time is measured in turnovers. In one turnover, as many replies end as requests are open, so it
// lasts about as long as a mean reply. A paused server makes no turnover.
//
// - The estimate rises while the replica runs more sequences than estimated. It grows by the share
//   of a turnover that has passed, as in TCP's slow start. New sequences are short, so a faster
//   rise would admit many more than the KV cache can hold later.
// - It falls to the highest running count of a period in which requests kept waiting. A rising
//   count restarts the period, because the server is then only prefilling a burst.
// - A replica without a queue never lowers it.
#pragma once

#include <optional>

#include "policy/llm/core/load_reading.h"

namespace warpsmith {

constexpr int kInitialSlots = 64;

// Returns how many requests to keep open beyond `slots`. They fill a free slot at once, and show
// whether the server would run more. Each of them adds to the age of the episodes.
[[nodiscard]] int QueueMargin(int slots);
// Returns the longest queue that a request joins to reuse its prefix cache.
[[nodiscard]] int LongestQueue(int slots);

class SlotEstimator {
 public:
  void Advance(double turnover);
  void Observe(LoadReading reading);

  [[nodiscard]] int slots() const { return static_cast<int>(slots_); }
  // Returns whether the next readings are likely to change the estimate.
  [[nodiscard]] bool is_moving() const;

 private:
  struct QueuePeriod {
    int most_running = 0;
    int readings = 1;
    double turnover = 0;
  };

  void Raise(LoadReading reading);
  void FollowQueue(LoadReading reading);

  double slots_ = kInitialSlots;
  double turnover_since_change_ = 0;
  bool is_rising_ = false;
  bool has_been_full_ = false;
  std::optional<QueuePeriod> queue_;
};

}  // namespace warpsmith
