#include "coordinator/core/task_levels.h"

#include <algorithm>
#include <cmath>

#include "common/model/runs/run_check.h"
#include "coordinator/core/change_detector.h"

namespace warpsmith {
namespace {

constexpr int64_t kGroupsOfLevel = 4;
constexpr double kLeastLevel = 0.02;  // This bounds the ratio of two levels.

struct LeveledSignal {
  GroupMoments RolloutSignals::*moments;
  bool by_ratio;
  double most;
  double least = 0;
};

constexpr std::array<LeveledSignal, 5> kLeveledSignals = {
    {{&RolloutSignals::correct, true, 1},
     {&RolloutSignals::cheats, false, 1},
     {&RolloutSignals::cut_off, false, 1},
     {&RolloutSignals::entropy, true, INFINITY},
     {&RolloutSignals::reward, false, INFINITY, -INFINITY}}};

// Returns the moments of `factor * value + shift`.
GroupMoments Transformed(const GroupMoments& of, double factor, double shift) {
  const auto groups = static_cast<double>(of.groups);
  const double sum = factor * of.sum;
  return {of.groups, sum + (groups * shift),
          (factor * factor * of.sum_of_squares) + (2 * shift * sum) + (groups * shift * shift)};
}

bool IsOneGroup(const GroupMoments& moments) {
  return moments.groups == 1 && std::isfinite(moments.sum) && std::isfinite(moments.sum_of_squares);
}

}  // namespace

GroupMoments TaskLevels::StandardizeOne(std::span<const GroupRollouts> groups,
                                        size_t signal) const {
  const LeveledSignal& rule = kLeveledSignals.at(signal);
  GroupMoments of_new, of_known, levels;
  for (const GroupRollouts& group : groups) {
    const GroupMoments& own = group.signals.*rule.moments;
    if (!IsOneGroup(own)) continue;
    const auto known = levels_.find(group.task);
    const bool is_known = known != levels_.end() && known->second.at(signal).groups > 0;
    (is_known ? of_known : of_new) += own;
    if (is_known) levels += {1, MeanOfGroups(known->second.at(signal)), 0};
  }
  const double drawn = MeanOfGroups(levels), all = MeanOfGroups(all_.at(signal));
  of_known =
      rule.by_ratio
          ? Transformed(of_known, std::max(all, kLeastLevel) / std::max(drawn, kLeastLevel), 0)
          : Transformed(of_known, 1, all - drawn);
  const double mean = MeanOfGroups(of_known);
  return of_new += Transformed(of_known, 1, std::clamp(mean, rule.least, rule.most) - mean);
}

void TaskLevels::Learn(const GroupRollouts& group) {
  if (levels_.size() >= kMaxTasksOfRun && !levels_.contains(group.task)) return;
  Levels& levels = levels_[group.task];
  for (size_t signal = 0; signal < kSignals; ++signal) {
    GroupMoments& level = levels.at(signal);
    const GroupMoments& own = group.signals.*kLeveledSignals.at(signal).moments;
    if (!IsOneGroup(own) || level.groups == kGroupsOfLevel) continue;
    const double before = MeanOfGroups(level);
    level += own;
    all_.at(signal) += {level.groups == 1 ? 1 : 0, MeanOfGroups(level) - before, 0};
  }
}

RolloutSignals TaskLevels::Standardize(std::span<const GroupRollouts> groups) {
  RolloutSignals signals;
  for (size_t signal = 0; signal < kSignals; ++signal)
    signals.*kLeveledSignals.at(signal).moments = StandardizeOne(groups, signal);
  for (const GroupRollouts& group : groups) Learn(group);
  return signals;
}

}  // namespace warpsmith
