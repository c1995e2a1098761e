// From a run's stream of trajectories to the batches of its learner's steps, each trajectory
// consumed exactly once: trained, stale or dropped. Pure; the same additions and cuts give the same
// batches.
//
// Invariant: every sequence number added is in exactly one place: pending, given up but not told
// yet, or below the watermark.
//
// When a batch is cut
// - Trajectories whose oldest turn is more than `staleness` steps behind the current version, or
//   was sampled off the current line of versions, are stale: never trained.
// - Trajectories without a trainable turn (advantages.h) are dropped.
// - A batch consists of the oldest groups that have ended. It overtakes an open group only if that
//   leaves the group a step within the staleness limit (group_order.h).
// - With dynamic sampling (Yu et al., "DAPO", 2025), a whole group without a gradient
//   (group_signals.h) is dropped, up to `max_replaced_groups` per batch. The caller reports
//   `replaced()` to the coordinator at once, which then admits new groups in their place.
// - What is given up is told with the next batch, and until then some of it counts for admission
//   (coordinator/core/ledger.h: an unreadable payload, or a reward without an advantage). Where
//   that and what is pending use up the admission capacity, no more can come: a batch is made of
//   the groups that are there, or of nothing.
// - At the end of a run everything left is taken; a trajectory without a peer is dropped.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/model/runs/run.h"
#include "learner/core/custom_rewards.h"
#include "learner/core/group_order.h"
#include "learner/core/group_signals.h"
#include "learner/core/step_rollouts.h"
#include "learner/core/watermark.h"
#include "schema/learner.h"

namespace warpsmith {

// The versions that led to the current one: a later incarnation may have forked from an older step.
class TrainedLine {
 public:
  TrainedLine() = default;
  // `ancestors`: for each earlier incarnation the newest version of it that the line passed
  // through.
  TrainedLine(PolicyVersion current, std::vector<PolicyVersion> ancestors)
      : current_(current), ancestors_(std::move(ancestors)) {}

  const PolicyVersion& current() const { return current_; }
  const std::vector<PolicyVersion>& ancestors() const { return ancestors_; }

  // The line goes on. `next` is later than current; a new incarnation forks from the current
  // version.
  void Advance(PolicyVersion next);
  // Whether the line passed through it. The start {0, 0} is on every line.
  bool Contains(const PolicyVersion& version) const;
  // Steps that `version`, on the line, is behind.
  uint64_t StepsBehind(const PolicyVersion& version) const { return current_.step - version.step; }

 private:
  PolicyVersion current_;
  std::vector<PolicyVersion> ancestors_;
};

struct Batch {
  std::vector<Trajectory> trajectories;  // to train on, in order of sequence; may be empty
  // Those, and what became stale or was dropped since the last batch.
  std::vector<ConsumedTrajectory> consumed;
  int32_t replaced_groups = 0;
  std::vector<DiscardCount> discards = {};
  std::vector<CustomScores> scores = {};     // A reward function gives one to each trajectory.
  std::vector<DroppedEpisode> dropped = {};  // the dropped trajectories in `consumed`
  std::set<GroupId> groups = {};             // of `consumed`, whatever their fate
};

class Batches {
 public:
  Batches(const Algorithm& algorithm, const TrainingWatermark& consumed)
      : algorithm_(algorithm), watermark_(consumed) {}

  // False: known already (consumed or pending): acknowledge and forget it.
  bool Add(uint64_t seq, Trajectory trajectory);
  // A sequence number whose payload is lost for good or makes no sense. False: known already.
  bool Drop(uint64_t seq);

  void SetOpenGroups(OpenGroups report) { order_.Receive(std::move(report)); }
  // Records that every group has ended once all numbers below `end_seq` were added.
  void Close(uint64_t end_seq) { order_.Close(end_seq); }

  // The next batch, if there is enough for one. What it consumed is in the watermark from now on.
  // The coordinator admits episodes for at most `steps_left` batches.
  std::optional<Batch> Cut(const TrainedLine& line, uint64_t steps_left = UINT64_MAX);
  // Everything that is left, however little; nothing where no number waits. Its trajectories may be
  // empty with something consumed: then the policy stays and only the watermark moves.
  std::optional<Batch> CutRest(const TrainedLine& line);
  // As CutRest, but it drops every trajectory, because the budget has no step left.
  [[nodiscard]] std::optional<Batch> DropRest();
  // Returns the batch of a step that an earlier process recorded, once all its trajectories were
  // added. All such batches must precede the first Cut, which would find later ones stale.
  std::optional<Batch> CutAgain(const std::vector<ConsumedTrajectory>& consumed);

  // Whether every number below `end` was added: with CloseRun's end, nothing more will come.
  bool HasAllBelow(uint64_t end) const;
  size_t pending() const { return pending_.size() + gone_.size(); }
  // Returns the trajectories that dynamic sampling has dropped since the last batch.
  [[nodiscard]] const std::vector<uint64_t>& replaced() const { return replaced_; }
  [[nodiscard]] const GroupSignals& signals() const { return signals_; }
  TrainingWatermark watermark() const { return watermark_.Save(); }

 private:
  using Groups = std::map<GroupId, std::vector<uint64_t>>;  // pending numbers, ascending

  bool IsKnown(uint64_t seq) const;
  void GiveUp(uint64_t seq, Fate fate);
  void Consume(uint64_t seq, Fate fate, Batch& batch);
  // Gives up what can never be trained, and returns the rest by group.
  Groups Sieve(const TrainedLine& line);
  void ReplaceGroupsWithoutGradient(Groups& groups);
  bool IsInTime(const EpisodeSummary& episode, const TrainedLine& line) const;
  bool IsWhole(const GroupId& group) const { return order_.HasEnded(group); }
  [[nodiscard]] FinishedEpisodes FinishedOf(const Groups& groups, GroupId group) const;
  // Whether the coordinator may be unable to admit anything before it hears what was given up.
  bool AdmissionMayWait(const Groups& groups, uint64_t steps_left) const;
  void Take(const std::vector<std::vector<uint64_t>>& groups, Batch& batch);

  const Algorithm algorithm_;
  Watermark watermark_;
  struct Pending {
    Trajectory trajectory;
    EpisodeSummary episode;
    bool trainable = false;
    std::optional<bool> group_has_gradient = {};  // Only a whole group's first member has it.
  };
  std::map<uint64_t, Pending> pending_;
  std::vector<ConsumedTrajectory> gone_;  // given up: in the consumed of the next batch
  // Of those, what counts for admission still: members of groups, and numbers of unknown groups.
  std::map<GroupId, size_t> lost_;
  size_t unreadable_ = 0;
  std::vector<uint64_t> replaced_;  // These are given up too, and no longer count for admission.
  int32_t replaced_groups_ = 0;
  std::vector<DroppedEpisode> dropped_;
  GroupSignals signals_;
  std::vector<DiscardCount> discards_;  // These count `gone_`.
  std::set<GroupId> gone_groups_;
  GroupOrder order_;
};

}  // namespace warpsmith
