// How far a run has come in its task order. Batches overtake slow groups, so one number cannot
// describe that, and a continued run would skip the groups that were open. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "common/base/ids.h"

namespace warpsmith {

// A place counts groups in the task order, or conversations.
struct TaskPlace {
  // Earlier runs had consumed all places below `first`, and the ascending ones of `inherited`.
  uint64_t first = 0;
  std::vector<uint64_t> inherited = {};
  // This run has consumed the places below `next`, except for those in `overtaken`. Each of these
  // has the step that passed it.
  uint64_t next = 0;
  std::map<uint64_t, uint64_t> overtaken = {};

  // Records the groups that `step` consumed. A place that was passed more than `staleness` steps
  // ago is no longer open: its group was never started, or was given up.
  void Consume(const std::set<GroupId>& groups, uint64_t step, uint64_t staleness);
  // Returns the place of a new run that starts with the first group that this one did not consume.
  [[nodiscard]] TaskPlace Successor() const;

  bool operator==(const TaskPlace&) const = default;
};

}  // namespace warpsmith
