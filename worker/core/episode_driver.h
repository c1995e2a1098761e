// Asks the policy for the moves of episodes, and restores its view of them after a restart.
#pragma once

#include <set>

#include "worker/core/job_lifecycle.h"
#include "worker/core/weights_loader.h"
#include "worker/core/worker_outbox.h"
#include "worker/core/worker_state.h"
#include "worker/core/worker_task_cache.h"

namespace warpsmith {

class EpisodeDriver {
 public:
  EpisodeDriver(WorkerState& state, WorkerOutbox& outbox, JobLifecycle& lifecycle,
                WorkerTaskCache& tasks, WeightsLoader& loader)
      : state_(state), outbox_(outbox), lifecycle_(lifecycle), tasks_(tasks), loader_(loader) {}

  void On(Move move);
  void On(const MoveProgress& progress);
  void On(const PolicyLost& event);
  void On(StepsPage page);
  void On(ArchiveGiven given);
  // Logs new steps for the coordinator, and sends the policy those that it did not generate.
  void Add(WorkerJob& job, EpisodeWork& work, Steps steps);
  void Poll();

 private:
  void Tell(WorkerJob& job, EpisodeWork& work, Steps steps);
  // Sends a request that the store answers, unless it is too early or too many are unanswered.
  void AskStore(JobId job, EpisodeWork& work, WorkerMessage request);
  // Returns whether the policy has the whole episode. Otherwise it requests what is missing.
  bool CatchUp(WorkerJob& job, EpisodeWork& work);

  WorkerState& state_;
  WorkerOutbox& outbox_;
  JobLifecycle& lifecycle_;
  WorkerTaskCache& tasks_;
  WeightsLoader& loader_;
  std::set<JobId> asking_store_;  // These jobs may have an unanswered request.
};

}  // namespace warpsmith
