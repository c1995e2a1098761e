#include <algorithm>
#include <utility>

#include "worker/core/worker_core_impl.h"

namespace warpsmith {
namespace {

// A job of a coordinator of release 0.1 is a whole group of so many, more or less.
constexpr uint32_t kEpisodesOfAGroup = 16;

}  // namespace

void WorkerCore::Impl::Register() {
  RegisterWorker message{.name = options.name,
                         .devices = options.devices,
                         .policies = options.policies,
                         .capacity = std::max(options.capacity / kEpisodesOfAGroup, 1u),
                         .credits = options.capacity,
                         .place = options.place,
                         .lacks = options.lacks};
  offered.clear();
  for (const auto& [id, job] : jobs) {
    // One that still waits for its task knows it by a number that may be of an earlier life.
    if (job.task) message.held.push_back({id, job.fence, job.device_index});
    offered.insert(id);
  }
  Send(std::move(message));
  link.RegistrationSent(now);
}

void WorkerCore::Impl::BeginRegistering() {
  link.BeginRegistering();
  Register();
}

ClockMode LockableGpus::ModeOf(const DeviceFacts& device) const {
  return std::ranges::find(uuids, device.uuid) == uuids.end() ? ClockMode::kObserved
                                                              : ClockMode::kLocked;
}

// The coordinator learns a device's clock mode only from a registration. Held jobs are adopted.
void WorkerCore::Impl::On(const LockableGpus& event) {
  bool changed = false;
  for (DeviceFacts& device : options.devices) {
    const ClockMode mode = event.ModeOf(device);
    if (std::exchange(device.clock_mode, mode) == mode) continue;
    changed = true;
    Say("clock_mode_changed",
        {{"gpu", device.uuid}, {"mode", ToString(mode)}, {"why", event.problem}});
  }
  if (changed) BeginRegistering();
}

void WorkerCore::Impl::On(const WelcomeWorker& welcome) {
  const bool was_registering = link.Welcomed(now, welcome);
  TouchAll();
  for (const HeldLease& adopted : welcome.adopted) {
    if (WorkerJob* job = Find(adopted.job); job && adopted.fence >= job->fence) {
      job->fence = adopted.fence;
      spool.Refence(job->id, job->fence);
      if (EpisodeWork* work = job->episode()) work->log.SendAllAgain();
    }
    offered.erase(adopted.job);
  }
  if (was_registering) {
    // Its numbers of tasks are of its own life.
    tasks.clear();
    tasks_asked.clear();
    for (JobId id : std::exchange(offered, {})) Drop(id, "not adopted by the coordinator");
    spool.SendAllAgain(now);
    for (const WeightsInUse& in_use : weights.InUse()) Send(in_use);
    for (const WeightsRefused& refused : weights.Refused()) Send(refused);
    if (drain_deadline) Send(Leaving{});
    Say("registered",
        {{"epoch", std::to_string(link.epoch())}, {"jobs", std::to_string(jobs.size())}});
  }
}

void WorkerCore::Impl::On(const Refused& refused) {
  End(2, "the coordinator refuses this worker: " + refused.why);
}

void WorkerCore::Impl::On(const Unknown&) {
  if (link.registered()) BeginRegistering();
}

// Of a later release; what this worker must know, its coordinator says in words of this one.
void WorkerCore::Impl::On(const Unrecognized& message) {
  Say("message_unrecognized", {{"number", std::to_string(message.number)}});
}

void WorkerCore::Impl::On(const HeartbeatReply& reply) {
  if (link.registered() && reply.epoch != link.epoch()) BeginRegistering();
}

void WorkerCore::Impl::PollLink() {
  if (link.RegisterDue(now)) Register();
  if (link.Fenced(now, HoldsUnfinished())) {
    Say("fenced", {{"jobs", std::to_string(jobs.size())},
                   {"why", "no reply from the coordinator within the lease time"}});
    std::vector<JobId> unfinished;
    for (const auto& [id, job] : jobs)
      if (!job.Finished()) unfinished.push_back(id);
    for (JobId id : unfinished) Drop(id, "fenced");
    if (link.registered()) BeginRegistering();
  }
  if (link.TakeHeartbeat(now)) Send(Heartbeat{gpus});
}

}  // namespace warpsmith
