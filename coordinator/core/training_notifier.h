// Sends runs and their streams to the learner, and announces the learner's weights to workers.
#pragma once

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
  // Announces the run's newest weights, unless the worker already uses them.
  void AnnounceTo(TimePoint now, Worker& worker, RunId run);

 private:
  std::string StreamOf(RunId run) const;

  ClusterState& state_;
  Outbox& outbox_;

  std::string cluster_;
};

}  // namespace warpsmith
