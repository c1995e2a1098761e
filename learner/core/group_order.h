// Tells the learner which groups have ended, and whether a batch may overtake the others. Pure.
//
// The coordinator admits a group only if training all groups in the order of their admission keeps
// it within the staleness limit. A batch of the oldest ended groups preserves that for every later
// group, which moves forward by a whole batch. It preserves that for an overtaken group only if
//
//   oldest step + limit >= current step + 1 + floor(episodes ahead of the group / batch size).
//
// The learner waits while this is false for any overtaken group, so no episode becomes stale.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "schema/learner.h"

namespace warpsmith {

// The accepted episodes of a group that is still open.
struct FinishedEpisodes {
  uint64_t count = 0;
  uint64_t oldest_step = UINT64_MAX;
};

class GroupOrder {
 public:
  // Keeps a report until Advance applies it. A late or repeated report is ignored.
  void Receive(OpenGroups report);
  // Records that every group has ended, with trajectories below `end_seq`.
  void Close(uint64_t end_seq);
  // Applies the reports whose trajectories have all arrived.
  void Advance(const std::function<bool(uint64_t end_seq)>& has_all_below);

  [[nodiscard]] bool HasEnded(GroupId group) const;
  // Returns whether the group has ended, or lacks a worker and must not stall the run.
  [[nodiscard]] bool IsTrainable(GroupId group) const;
  [[nodiscard]] bool AwaitsAnyGroup() const;
  // Returns whether the step after `step` may train on a batch whose youngest group is `last`.
  [[nodiscard]] bool MayOvertake(GroupId last, uint64_t step, uint64_t batch_episodes,
                                 const std::function<FinishedEpisodes(GroupId)>& finished) const;

 private:
  [[nodiscard]] const OpenGroup* Find(GroupId group) const;

  OpenGroups applied_;
  // The older report stays, because the trajectories might never catch up with the newest one.
  std::optional<OpenGroups> older_;
  std::optional<OpenGroups> newest_;
};

}  // namespace warpsmith
