// Accepts or refuses the jobs that the coordinator assigns.
#pragma once

#include "worker/core/job_lifecycle.h"
#include "worker/core/worker_outbox.h"
#include "worker/core/worker_state.h"
#include "worker/core/worker_task_cache.h"

namespace warpsmith {

class AssignmentHandler {
 public:
  AssignmentHandler(WorkerState& state, WorkerOutbox& outbox, JobLifecycle& lifecycle,
                    WorkerTaskCache& tasks)
      : state_(state), outbox_(outbox), lifecycle_(lifecycle), tasks_(tasks) {}

  void On(AssignJob&& assign);

 private:
  // Queues the candidates whose results are not in the spool already.
  void Begin(WorkerJob& job, EvaluationJob list);

  WorkerState& state_;
  WorkerOutbox& outbox_;
  JobLifecycle& lifecycle_;
  WorkerTaskCache& tasks_;
};

}  // namespace warpsmith
