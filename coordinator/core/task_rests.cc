#include "coordinator/core/task_rests.h"

#include <algorithm>
#include <array>

#include "common/model/runs/policy_kind.h"
#include "common/model/runs/run.h"

namespace warpsmith {
namespace {

constexpr std::array<uint64_t, 5> kCyclesByStreak = {1, 1, 4, 16, 32};

}  // namespace

TaskRests::TaskRests(const RunSpec& spec)
    : enabled_(ReplacesGroups(spec.algorithm) && ArchiveSizeOf(PolicyOf(spec)) == 0) {}

void TaskRests::Record(uint32_t task, uint64_t group, bool has_gradient) {
  if (!enabled_) return;
  auto& [start, groups] = streaks_[task];
  if (has_gradient)
    start = std::max(start, group + 1);
  else
    groups.insert(group);
  groups.erase(groups.begin(), groups.lower_bound(start));
  if (groups.size() == kCyclesByStreak.size()) groups.erase(groups.begin());
}

bool TaskRests::Rests(uint32_t task, uint64_t group, uint64_t cycle_groups) const {
  const auto found = streaks_.find(task);
  if (found == streaks_.end() || found->second.groups.empty()) return false;
  const std::set<uint64_t>& streak = found->second.groups;
  // A period, unlike a date on which the rest ends, also holds while the task's next group runs.
  const uint64_t period = kCyclesByStreak.at(streak.size());
  const uint64_t cycles = (group / cycle_groups) - (*streak.rbegin() / cycle_groups);
  return period > 1 && (cycles == 0 || cycles % period != 0);
}

}  // namespace warpsmith
