// Sends runs and their streams to the learner, and announces the learner's weights to workers.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/outbox.h"

namespace warpsmith {

class TrainingNotifier {
 public:
  TrainingNotifier(ClusterState& state, Outbox& outbox, std::string cluster)
      : state_(state), outbox_(outbox), cluster_(std::move(cluster)) {}

  void OpenStreamOf(const TrainingRun& run);
  // Sends TrainRun or CloseRun if one is due, at most once per repeat interval.
  void TellLearner(TimePoint now, TrainingRun& run);
  // Sends the learner the run's open groups if this episode was the last of its group.
  void EpisodeEnded(TimePoint now, const TrainingRun& run, GroupId group);
  // Repeats that message. It also marks the groups that have had no worker for a lease period while
  // later ones exist, so that a lost worker cannot stall the run.
  void RepeatOpenGroups(TimePoint now, TrainingRun& run);
  // Admits the steps that are due, and sends the learner the run's limit (step_limits.h).
  void SendStepLimit(TimePoint now, TrainingRun& run);
  // Announces the run's newest weights, unless the worker already uses them.
  void AnnounceTo(TimePoint now, Worker& worker, RunId run);

 private:
  std::string StreamOf(RunId run) const;
  [[nodiscard]] bool AwaitsGroupsOf(TimePoint now, const TrainingRun& run) const;
  // Returns the groups with an episode that is leased, or was queued less than a lease period ago.
  [[nodiscard]] std::set<GroupId> ActiveGroups(TimePoint now, RunId run) const;
  void SendOpenGroups(const TrainingRun& run);

  ClusterState& state_;
  Outbox& outbox_;

  std::string cluster_;
  uint64_t group_reports_ = 0;
};

}  // namespace warpsmith
