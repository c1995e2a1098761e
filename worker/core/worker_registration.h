// Registers the worker, sends its heartbeats, and fences it when the coordinator is silent.
#pragma once

#include <set>
#include <utility>
#include <vector>

#include "worker/core/job_lifecycle.h"
#include "worker/core/worker_outbox.h"
#include "worker/core/worker_state.h"
#include "worker/core/worker_task_cache.h"

namespace warpsmith {

class WorkerRegistration {
 public:
  WorkerRegistration(WorkerState& state, WorkerOutbox& outbox, JobLifecycle& lifecycle,
                     WorkerTaskCache& tasks)
      : state_(state), outbox_(outbox), lifecycle_(lifecycle), tasks_(tasks) {}

  void BeginRegistering();
  void On(const WelcomeWorker& welcome);
  void On(const Refused& refused);
  void On(const Unknown&);
  void On(const HeartbeatReply& reply);
  void On(const LockableGpus& event);
  void Poll();
  void On(GpusRead event) { gpus_ = std::move(event.gpus); }
  void CountDeviceTime(const Evaluation& evaluation);

 private:
  void Register();

  WorkerState& state_;
  WorkerOutbox& outbox_;
  JobLifecycle& lifecycle_;
  WorkerTaskCache& tasks_;
  std::set<JobId> offered_;  // The last registration named these jobs.
  std::vector<GpuState> gpus_;
  std::vector<DeviceTime> device_time_;  // The next heartbeat reports it.
  std::string cluster_;
};

}  // namespace warpsmith
