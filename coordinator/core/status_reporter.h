// Builds the status of runs and of the cluster. It only reads the state.
#pragma once

#include <cstdint>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/fleet_control.h"
#include "coordinator/core/outbox.h"
#include "coordinator/core/wait_reasons.h"

namespace warpsmith {

class StatusReporter {
 public:
  StatusReporter(const ClusterState& state, const Outbox& outbox, const WaitReasons& waits,
                 const FleetControl& fleet)
      : state_(state), outbox_(outbox), waits_(waits), fleet_(fleet) {}

  RunStatus StatusOf(TimePoint now, const TrainingRun& run) const;
  // Serves reads, which are answered at once while the store lags. It reports a run as finishing
  // until its end is durable.
  RunStatus StatusToTell(TimePoint now, const TrainingRun& run) const;
  // With a `tenant`, it leaves out the runs, evaluation jobs and quotas of all others.
  ClusterStatus Cluster(TimePoint now, const std::string& tenant = {}) const;
  // Counts jobs without a state, and trajectories that were consumed twice. It must return 0.
  int64_t conservation_error() const;

 private:
  void TellLists(TimePoint now, const std::string& tenant, ClusterStatus& status) const;

  const ClusterState& state_;
  const Outbox& outbox_;
  const WaitReasons& waits_;
  const FleetControl& fleet_;
};

}  // namespace warpsmith
