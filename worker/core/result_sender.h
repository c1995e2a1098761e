// Sends steps and results to the coordinator, and retransmits them until they are acknowledged.
#pragma once

#include "worker/core/worker_outbox.h"
#include "worker/core/worker_state.h"

namespace warpsmith {

class ResultSender {
 public:
  ResultSender(WorkerState& state, WorkerOutbox& outbox) : state_(state), outbox_(outbox) {}

  // Sends all that is due, and counts the unacknowledged steps.
  void FlushResults();
  void FlushSteps(WorkerJob& job);

 private:
  WorkerState& state_;
  WorkerOutbox& outbox_;
};

}  // namespace warpsmith
