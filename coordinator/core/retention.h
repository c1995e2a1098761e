// Deletes ended runs and old evaluation jobs. It acts only while the store can write.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/outbox.h"

namespace warpsmith {

class Retention {
 public:
  Retention(ClusterState& state, Outbox& outbox) : state_(state), outbox_(outbox) {}

  // Records that the run has ended, which starts its retention period.
  void Ended(const TrainingRun& run);
  // Returns why the run cannot be deleted, or an empty string if it can.
  std::string WhyKept(const TrainingRun& run) const;
  void Delete(TrainingRun& run, bool expired = false);
  void DeleteOldRuns(TimePoint now);
  void DeleteOldLists();
  std::optional<TimePoint> NextRunToDelete() const;

 private:
  TimePoint EndOf(const TrainingRun& run) const;

  ClusterState& state_;
  Outbox& outbox_;

  // These runs are ordered by their end. A run leaves the set when its deletion begins.
  std::set<std::pair<TimePoint, RunId>> ended_runs_;
};

}  // namespace warpsmith
