// Tells a run that hangs from one that only the host device cannot finish. A block or a Triton
// program that starts is progress. Pure, and not shared among threads.
//
// A valid kernel that only the host device cannot finish is `needs_gpu`, and not a timeout:
// - No block has started for half of the time limit, and the source has an atomic, a fence or a
//   volatile store. Its blocks presumably wait for later ones, as in a grid-wide barrier.
// - Blocks or Triton programs still finish at a steady rate when the limit comes. A Triton kernel
//   without a `while` loop needs no such evidence.
// - Slow blocks or runs have finished, or the threads of a launch with at most 16,384 still finish.
//
// A run in which nothing finishes for most of the limit cannot be told from an endless loop, and is
// a timeout. So are slow blocks that read the clock, because they may be as slow on a GPU.
#pragma once

#include <algorithm>

#include "common/base/clock.h"

namespace warpsmith {

class ProgressWatch {
 public:
  // The supervisor kills the runner at `start + limit`.
  ProgressWatch(TimePoint start, Duration limit)
      : start_(start), latest_(start), finished_(start), limit_(limit) {}

  Duration limit() const { return limit_; }
  // A runner that reports a slow run by this time precedes the supervisor.
  TimePoint deadline() const { return start_ + (limit_ * 9 / 10); }

  void Advance(TimePoint now) {
    stalled_ = Stalled(now);
    latest_ = std::max(latest_, now);
  }
  Duration Pause(TimePoint now) const { return now - latest_; }

  // Returns whether the deadline has come although the run has made steady progress.
  [[nodiscard]] bool IsTooSlow(TimePoint now) const {
    return now >= deadline() && Stalled(now) < limit_ / 3;
  }

  // A command to the candidate's process starts. The time before it proves nothing, because a race
  // check may have hung in it.
  void BeginCommand(TimePoint now) {
    has_gap_ = has_gap_ || now - finished_ > limit_ / 6;
    finished_ = now;
  }
  // A thread, a block or a command has finished.
  void Finish(TimePoint now) {
    longest_work_ = std::max(longest_work_, now - finished_);
    finished_ = now;
  }

  Duration SinceFinish(TimePoint now) const { return now - finished_; }

  // Returns whether the deadline has come while the running work has not taken much longer than
  // work that has finished. This is weaker evidence than IsTooSlow.
  [[nodiscard]] bool WasFinishing(TimePoint now) const {
    return now >= deadline() && !has_gap_ &&
           SinceFinish(now) <= std::max(2 * longest_work_, limit_ / 6);
  }

 private:
  // Returns the total time of the pauses that have exceeded a sixth of the limit.
  Duration Stalled(TimePoint now) const {
    return stalled_ + (Pause(now) > limit_ / 6 ? Pause(now) : Duration::zero());
  }

  TimePoint start_;
  TimePoint latest_;
  TimePoint finished_;
  Duration limit_;
  Duration stalled_{};
  Duration longest_work_{};
  bool has_gap_ = false;
};

}  // namespace warpsmith
