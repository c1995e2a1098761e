// Fetches each task from the coordinator once, and sends it to the policy's process once.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "worker/core/job_lifecycle.h"
#include "worker/core/worker_outbox.h"
#include "worker/core/worker_state.h"

namespace warpsmith {

class WorkerTaskCache {
 public:
  WorkerTaskCache(WorkerState& state, WorkerOutbox& outbox, JobLifecycle& lifecycle)
      : state_(state), outbox_(outbox), lifecycle_(lifecycle) {}

  void On(TaskGiven given);
  // Caches a task under the coordinator's number, and gives it a local number.
  TaskPtr Hold(uint64_t number, Task task);
  void Poll();
  // Returns the cached task. Otherwise it returns null, and the next poll requests the task.
  [[nodiscard]] TaskPtr FindOrRequest(uint64_t number);
  void SendToPolicy(const NumberedTask& task);
  void PolicyRestarted() { tasks_of_policy_.clear(); }
  // A task's number is valid only until the coordinator restarts.
  void ForgetNumbers();
  [[nodiscard]] std::optional<TimePoint> NextDeadline() const;

 private:
  WorkerState& state_;
  WorkerOutbox& outbox_;
  JobLifecycle& lifecycle_;
  std::map<uint64_t, TaskPtr> tasks_;          // The keys are the coordinator's numbers.
  std::map<uint64_t, TimePoint> tasks_asked_;  // The values are the times of the next requests.
  std::set<uint64_t> tasks_of_policy_;         // These are local numbers.
};

}  // namespace warpsmith
