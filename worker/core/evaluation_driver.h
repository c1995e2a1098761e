// Starts evaluations on the device slots, and hands their results to the jobs.
#pragma once

#include <string>

#include "worker/core/episode_driver.h"
#include "worker/core/job_lifecycle.h"
#include "worker/core/worker_drain.h"
#include "worker/core/worker_outbox.h"
#include "worker/core/worker_state.h"

namespace warpsmith {

class EvaluationDriver {
 public:
  EvaluationDriver(WorkerState& state, WorkerOutbox& outbox, JobLifecycle& lifecycle,
                   WorkerDrain& drain, EpisodeDriver& episodes)
      : state_(state), outbox_(outbox), lifecycle_(lifecycle), drain_(drain), episodes_(episodes) {}

  void On(Evaluated&& event);
  void On(const BaselinePrepared& event);
  void Poll();

 private:
  void Start(WorkerJob& job, size_t index);
  void EpisodeEvaluated(WorkerJob& job, EpisodeWork& work, Evaluated&& event);
  void CandidateEvaluated(WorkerJob& job, size_t index, Evaluated&& event);
  // Fails the job. After several such jobs in a row, the worker exits so that it takes no more.
  void DeviceGone(WorkerJob& job, const std::string& cause);

  WorkerState& state_;
  WorkerOutbox& outbox_;
  JobLifecycle& lifecycle_;
  WorkerDrain& drain_;
  EpisodeDriver& episodes_;
  int sick_in_a_row_ = 0;
};

}  // namespace warpsmith
