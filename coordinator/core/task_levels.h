// Removes the effect of the task mix from a step's signals. Pure.
//
// Easy tasks rest (task_rests.h), so a run's later steps have harder tasks than its first ones. A
// task's level is the mean of its first groups. The groups of known tasks are standardized to the
// mean level of all known tasks: by the ratio of the levels for correctness and entropy, which
// collapse, and by their difference for the reward, and for cheats and truncation, which start
// near 0.
//
// Like the rests, the levels are not stored, and a restarted coordinator learns them again.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <span>

#include "schema/learner.h"

namespace warpsmith {

class TaskLevels {
 public:
  // Takes the groups of the next step, and returns their sum as it would be with all tasks.
  [[nodiscard]] RolloutSignals Standardize(std::span<const GroupRollouts> groups);

 private:
  static constexpr size_t kSignals = 5;
  using Levels = std::array<GroupMoments, kSignals>;

  [[nodiscard]] GroupMoments StandardizeOne(std::span<const GroupRollouts> groups,
                                            size_t signal) const;
  void Learn(const GroupRollouts& group);

  std::map<TaskId, Levels> levels_;
  Levels all_ = {};  // Each task counts once here, with its level.
};

}  // namespace warpsmith
