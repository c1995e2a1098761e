// Ends the worker's jobs: by acknowledgement, cancellation, failure or return to the coordinator.
#pragma once

#include <string>

#include "worker/core/result_sender.h"
#include "worker/core/worker_outbox.h"
#include "worker/core/worker_state.h"

namespace warpsmith {

class JobLifecycle {
 public:
  JobLifecycle(WorkerState& state, WorkerOutbox& outbox, ResultSender& results)
      : state_(state), outbox_(outbox), results_(results) {}

  void On(const CancelJob& cancel);
  void On(const AckSteps& ack);
  void On(const AckEvaluation& ack);
  // Closes the job's episode in the policy's process.
  void Close(WorkerJob& job);
  // Stops the job. An episode's steps are discarded, and evaluation results stay in the spool.
  void Drop(JobId id, const std::string& why);
  void FailJob(JobId id, InfrastructureKind kind, const std::string& detail,
               bool policy_refuses = false);
  // Returns the job to the coordinator, so that another worker continues it.
  void HandBack(JobId id);
  // Sends the finished results, then the message, and drops the job.
  void GiveAway(JobId id, JobFailed message);
  // Erases the job if it is finished and all its results are acknowledged.
  void Retire(JobId id);

 private:
  WorkerState& state_;
  WorkerOutbox& outbox_;
  ResultSender& results_;
};

}  // namespace warpsmith
