// Decides whether a finished group has a gradient, and keeps the latest results for the
// coordinator, which rests tasks without one (coordinator/core/task_rests.h). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "common/model/episodes/trajectory.h"
#include "schema/learner.h"
#include "schema/run.h"

namespace warpsmith {

// Not shared among threads.
class GroupSignals {
 public:
  // Each message repeats this many signals, so a lost message loses none.
  static constexpr size_t kKept = 256;

  // Returns whether a step would give one of these episodes of a group an advantage. It also
  // returns true, and records nothing, if the scores of an episode are unknown.
  [[nodiscard]] bool Judge(const Algorithm& algorithm, std::span<const Trajectory* const> episodes);

  // The oldest signal comes first.
  [[nodiscard]] const std::vector<GroupSignal>& latest() const { return latest_; }
  // Returns the number of signals that were ever recorded.
  [[nodiscard]] uint64_t count() const { return count_; }

 private:
  std::vector<GroupSignal> latest_;
  uint64_t count_ = 0;
};

}  // namespace warpsmith
