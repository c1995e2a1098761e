// Rests the tasks of a run that repeatedly give no gradient. Pure.
//
// A task's streak is the number of its groups without a gradient that are newer than its newest
// group with one. A resting task is drawn in only one of so many cycles of the task order:
//
//   streak   0 or 1   2   3    4 or more
//   cycles   1        4   16   32
//
// The run skips the group numbers of resting tasks, so a group's task still follows from its number
// (task_sampler.h). The streaks are not stored, and a restarted coordinator learns them again.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "schema/run.h"

namespace warpsmith {

// Not shared among threads.
class TaskRests {
 public:
  // After this many skipped groups in a row, the run draws the next task even if it rests. That
  // bounds the work of a draw, and keeps a run from training on only its last few tasks.
  static constexpr uint64_t kMaxSkippedGroups = 32;

  TaskRests() = default;
  // No task rests in a run that replaces no groups, or whose archive needs its rounds in order.
  explicit TaskRests(const RunSpec& spec);

  // The order of the calls, and their repetition, make no difference.
  void Record(uint32_t task, uint64_t group, bool has_gradient);

  // Returns whether the run should skip this group, whose task is `task`. A cycle of the task order
  // has `cycle_groups` groups.
  [[nodiscard]] bool Rests(uint32_t task, uint64_t group, uint64_t cycle_groups) const;

 private:
  struct Streak {
    uint64_t start = 0;         // No earlier group counts.
    std::set<uint64_t> groups;  // Only the newest are kept.
  };

  bool enabled_ = false;
  std::map<uint32_t, Streak> streaks_;
};

}  // namespace warpsmith
