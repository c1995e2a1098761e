// Handles the workers' registrations, liveness and leases. It passes results to the ResultHandler.
#pragma once

#include <optional>
#include <vector>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/dispatch.h"
#include "coordinator/core/eligibility.h"
#include "coordinator/core/fleet_control.h"
#include "coordinator/core/lifecycle.h"
#include "coordinator/core/outbox.h"
#include "coordinator/core/peer_checks.h"
#include "coordinator/core/result_handler.h"
#include "coordinator/core/training_notifier.h"

namespace warpsmith {

class WorkerHandler {
 public:
  WorkerHandler(ClusterState& state, Outbox& outbox, const Eligibility& eligibility,
                const PeerChecks& checks, FleetControl& fleet, TrainingNotifier& notifier,
                Lifecycle& lifecycle, Dispatcher& dispatcher, ResultHandler& results)
      : state_(state),
        outbox_(outbox),
        eligibility_(eligibility),
        checks_(checks),
        fleet_(fleet),
        notifier_(notifier),
        lifecycle_(lifecycle),
        dispatcher_(dispatcher),
        results_(results) {}

  void On(TimePoint now, WorkerSaid& event);
  void On(TimePoint now, GrantUnsent& event);
  void RemoveDeadWorkers(TimePoint now);
  void ExpireLeases(TimePoint now);
  // No worker can time out before this time.
  std::optional<TimePoint> silence_due() const { return silence_due_; }

 private:
  void OnRegister(TimePoint now, const WorkerId& id, RegisterWorker offer);
  void TakeBack(TimePoint now, const WorkerId& id, const std::vector<HeldLease>& adopted);
  std::optional<HeldLease> Adopt(TimePoint now, const WorkerId& id, const HeldLease& held);
  void OnWorker(TimePoint now, Worker& worker, Heartbeat& message);
  void OnWorker(TimePoint now, Worker& worker, RegisterWorker& message);
  void OnWorker(TimePoint now, Worker& worker, Progress& message);
  void OnWorker(TimePoint now, Worker& worker, AskTask& message);
  void OnWorker(TimePoint now, Worker& worker, AskSteps& message);
  void OnWorker(TimePoint now, Worker& worker, JobFailed& message);
  void OnWorker(TimePoint now, Worker& worker, WeightsInUse& message);
  void OnWorker(TimePoint now, Worker& worker, WeightsRefused& message);
  void OnWorker(TimePoint now, Worker& worker, Leaving& message);
  void OnWorker(TimePoint now, Worker& worker, Unrecognized& message);
  // Returns true if it has extended a lease that was due.
  bool MovesWithItsLane(TimePoint now, const Lease& lease);

  ClusterState& state_;
  Outbox& outbox_;
  const Eligibility& eligibility_;
  const PeerChecks& checks_;
  FleetControl& fleet_;
  TrainingNotifier& notifier_;
  Lifecycle& lifecycle_;
  Dispatcher& dispatcher_;
  ResultHandler& results_;

  // A cached bound keeps the cost of a step independent of the number of workers.
  std::optional<TimePoint> silence_due_;
};

}  // namespace warpsmith
