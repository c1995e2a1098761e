// Wires the parts of the coordinator's core together. A part may call only the parts above it.
#pragma once

#include <utility>

#include "coordinator/core/client_handler.h"
#include "coordinator/core/lagging_devices.h"
#include "coordinator/core/worker_handler.h"

namespace warpsmith {

struct CoreParts {
  CoreParts(CoordinatorSettings settings, const Snapshot& snapshot, TimePoint now)
      : state(std::move(settings), snapshot, now),
        notifier(state, outbox, snapshot.cluster),
        client_handler(state, outbox, waits, fleet, retention, notifier, lifecycle, dispatcher,
                       learner_handler, reporter, operator_handler, snapshot.highest.run) {}
  // The parts refer to each other, so the whole can be neither copied nor moved.
  CoreParts(const CoreParts&) = delete;
  CoreParts& operator=(const CoreParts&) = delete;

  ClusterState state;
  Outbox outbox{state};
  Eligibility eligibility{state};
  PeerChecks checks{state};
  GroupPlacement placement{state, eligibility};
  WaitReasons waits{state, outbox, eligibility, placement};
  FleetControl fleet{state, outbox};
  Retention retention{state, outbox};
  TrainingNotifier notifier;
  Confirmations confirmations{state, outbox};
  RoundComparisons comparisons{state, outbox};
  Lifecycle lifecycle{state,     outbox,   eligibility,   waits,      fleet,
                      retention, notifier, confirmations, comparisons};
  Dispatcher dispatcher{state, outbox, eligibility, placement, fleet, notifier, lifecycle};
  LaggingDevices lagging{state, outbox, fleet, lifecycle};
  ResultHandler results{state, outbox, checks, fleet, confirmations, comparisons, lifecycle};
  WorkerHandler worker_handler{state,    outbox,    eligibility, checks, fleet,
                               notifier, lifecycle, dispatcher,  results};
  LearnerHandler learner_handler{state, outbox, checks, notifier, lifecycle};
  StatusReporter reporter{state, outbox, waits, fleet};
  OperatorHandler operator_handler{state, outbox, lifecycle, reporter};
  ClientHandler client_handler;
};

}  // namespace warpsmith
