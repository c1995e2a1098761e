// Renews the leases of jobs that make progress, and fails jobs that are late or cannot start.
#pragma once

#include "worker/core/job_lifecycle.h"
#include "worker/core/worker_outbox.h"
#include "worker/core/worker_state.h"

namespace warpsmith {

class LeaseKeeper {
 public:
  LeaseKeeper(WorkerState& state, WorkerOutbox& outbox, JobLifecycle& lifecycle)
      : state_(state), outbox_(outbox), lifecycle_(lifecycle) {}

  void Poll();
  // Schedules the next poll of the job, at the end of a step.
  void ScheduleNextPoll(const WorkerJob& job);

 private:
  // Returns whether the job waits for a device, a baseline or the policy, within their timeouts.
  [[nodiscard]] bool Stands(const WorkerJob& job) const;
  // Fails the jobs whose weights this worker's policy refuses, so that another worker gets them.
  void FailHopeless();

  WorkerState& state_;
  WorkerOutbox& outbox_;
  JobLifecycle& lifecycle_;
};

}  // namespace warpsmith
