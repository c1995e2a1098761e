// Drains the worker: running work finishes, the other jobs are returned, and the process exits.
// A recalled episode is returned in the same way, while the worker goes on.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "worker/core/job_lifecycle.h"
#include "worker/core/worker_outbox.h"
#include "worker/core/worker_state.h"

namespace warpsmith {

class WorkerDrain {
 public:
  WorkerDrain(WorkerState& state, WorkerOutbox& outbox, JobLifecycle& lifecycle)
      : state_(state), outbox_(outbox), lifecycle_(lifecycle) {}

  void On(const Leave& leave);
  void On(const RecallJob& recall);
  // A second call can only shorten the grace period.
  void Begin(Duration grace);
  void Poll();
  // Drains without a grace period, and exits with status 3.
  void Abort(std::string why);
  [[nodiscard]] std::optional<TimePoint> NextDeadline() const;

 private:
  void ReturnRecalled();
  // Returns whether nothing of the job is running and the coordinator has all its results.
  [[nodiscard]] bool Rests(const WorkerJob& job) const;

  WorkerState& state_;
  WorkerOutbox& outbox_;
  JobLifecycle& lifecycle_;
  std::optional<Exit> exit_after_drain_;
  std::set<JobId> recalled_;
};

}  // namespace warpsmith
