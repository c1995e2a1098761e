#include "worker/core/worker_registration.h"

#include <algorithm>
#include <utility>

#include "common/model/devices/device_time.h"
#include "common/model/messages/protocol.h"

namespace warpsmith {

void WorkerRegistration::BeginRegistering() {
  state_.link.BeginRegistering();
  Register();
}

void WorkerRegistration::On(const WelcomeWorker& welcome) {
  // Weights are known by their run's number, which another cluster uses for another run.
  if (!welcome.cluster.empty()) {
    const std::string before = std::exchange(cluster_, welcome.cluster);
    if (!before.empty() && before != cluster_ && state_.weights.HasAny()) {
      outbox_.End(4, "this worker holds weights of cluster " + before +
                         ", but the coordinator now serves cluster " + cluster_ +
                         ": start the worker again");
      return;
    }
  }
  const bool was_registering = state_.link.Welcomed(state_.now, welcome);
  state_.TouchAll();
  for (const HeldLease& adopted : welcome.adopted) {
    if (WorkerJob* job = state_.Find(adopted.job); job && adopted.fence >= job->fence) {
      job->fence = adopted.fence;
      state_.spool.Refence(job->id, job->fence);
      if (EpisodeWork* work = job->episode()) work->log.SendAllAgain();
    }
    offered_.erase(adopted.job);
  }
  if (was_registering) {
    tasks_.ForgetNumbers();
    for (JobId id : std::exchange(offered_, {}))
      lifecycle_.Drop(id, "not adopted by the coordinator");
    state_.spool.SendAllAgain(state_.now);
    for (const WeightsInUse& in_use : state_.weights.InUse()) outbox_.Send(in_use);
    for (const WeightsRefused& refused : state_.weights.Refused()) outbox_.Send(refused);
    if (state_.drain_deadline) outbox_.Send(Leaving{});
    outbox_.Log("registered", {{"epoch", std::to_string(state_.link.epoch())},
                               {"jobs", std::to_string(state_.jobs.size())}});
  }
}

void WorkerRegistration::On(const Refused& refused) {
  outbox_.End(2, DescribeRefusal("worker", refused));
}

void WorkerRegistration::On(const Unknown&) {
  if (state_.link.registered()) BeginRegistering();
}

void WorkerRegistration::On(const HeartbeatReply& reply) {
  if (state_.link.registered() && reply.epoch != state_.link.epoch()) BeginRegistering();
}

// The coordinator learns a device's clock mode only from a registration. Held jobs are adopted.
void WorkerRegistration::On(const LockableGpus& event) {
  bool changed = false;
  for (DeviceFacts& device : state_.options.devices) {
    const ClockMode mode = event.ModeOf(device);
    if (std::exchange(device.clock_mode, mode) == mode) continue;
    changed = true;
    outbox_.Log("clock_mode_changed",
                {{"gpu", device.uuid}, {"mode", ToString(mode)}, {"why", event.problem}});
  }
  if (changed) BeginRegistering();
}

void WorkerRegistration::Poll() {
  if (state_.link.RegisterDue(state_.now)) Register();
  if (state_.link.Fenced(state_.now, state_.HoldsUnfinished())) {
    outbox_.Log("fenced", {{"jobs", std::to_string(state_.jobs.size())},
                           {"why", "no reply from the coordinator within the lease time"}});
    std::vector<JobId> unfinished;
    for (const auto& [id, job] : state_.jobs)
      if (!job.Finished()) unfinished.push_back(id);
    for (JobId id : unfinished) lifecycle_.Drop(id, "fenced");
    if (state_.link.registered()) BeginRegistering();
  }
  if (state_.link.TakeHeartbeat(state_.now))
    outbox_.Send(Heartbeat{.gpus = gpus_, .device_time = std::exchange(device_time_, {})});
}

void WorkerRegistration::CountDeviceTime(const Evaluation& evaluation) {
  const double seconds = DeviceSecondsOf(evaluation);
  if (seconds == 0) return;
  const auto known = std::ranges::find(device_time_, evaluation.device.kind, &DeviceTime::kind);
  if (known == device_time_.end())
    device_time_.push_back({evaluation.device.kind, seconds});
  else
    known->seconds += seconds;
}

void WorkerRegistration::Register() {
  RegisterWorker message{.name = state_.options.name,
                         .devices = state_.options.devices,
                         .policies = state_.options.policies,
                         .credits = state_.options.capacity,
                         .place = state_.options.place,
                         .lacks = state_.options.lacks,
                         .node = state_.options.node,
                         .sampling_credits = state_.options.sampling_credits};
  offered_.clear();
  for (const auto& [id, job] : state_.jobs) {
    // One that still waits for its task knows it by a number that may be of an earlier life.
    if (job.task) message.held.push_back({id, job.fence, job.device_index});
    offered_.insert(id);
  }
  outbox_.Send(std::move(message));
  state_.link.RegistrationSent(state_.now);
}

}  // namespace warpsmith
