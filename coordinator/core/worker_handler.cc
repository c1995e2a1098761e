// What workers say.
#include "coordinator/core/worker_handler.h"

#include <algorithm>
#include <set>

#include "common/model/episodes/reply_time.h"
#include "common/model/messages/known.h"
#include "common/model/messages/protocol.h"
#include "coordinator/core/archive.h"
#include "coordinator/core/server_shares.h"

namespace warpsmith {
namespace {

// Jobs at once; more is a mistake, and every one of them would be made and granted in one step.
constexpr uint32_t kMostCapacity = 1024;
constexpr uint32_t kMaxSamplingCredits = 8192;

// The least time until steps that were read for a worker are read for it again.
constexpr Duration kReadAgain = std::chrono::seconds(1);

}  // namespace

void WorkerHandler::On(TimePoint now, WorkerSaid& event) {
  if (auto* offer = std::get_if<RegisterWorker>(&event.message)) {
    OnRegister(now, event.worker, std::move(*offer));
    return;
  }
  Worker* worker = state_.workers.Find(event.worker);
  if (worker == nullptr) {
    // Whatever it said, it says again once it has registered.
    outbox_.Emit(SendWorker{event.worker, Unknown{}});
    return;
  }
  if (state_.workers.torpid(*worker, now)) state_.vacancies.Changed(*worker);
  worker->Heard(now);
  const auto handle = [&]<typename Message>(Message& message) {
    if constexpr (std::is_same_v<Message, AskArchive>) {
      if (auto read = AnswerArchiveRequest(now, worker->id, message, state_.jobs, state_.leases,
                                           state_.runs))
        outbox_.Emit(*std::move(read));
    } else if constexpr (std::is_same_v<Message, ServerLoad>) {
      RecordServerLoad(state_, message);
    } else if constexpr (requires { results_.OnWorker(now, *worker, message); }) {
      results_.OnWorker(now, *worker, message);
    } else {
      OnWorker(now, *worker, message);
    }
  };
  std::visit(handle, event.message);
}

void WorkerHandler::On(TimePoint now, GrantUnsent& event) {
  const Lease* lease = state_.leases.Find(event.job);
  if (lease == nullptr || lease->worker != event.worker || lease->fence != event.fence) return;
  outbox_.Say("grant_unsent",
              {{"job", std::to_string(event.job.value())}, {"worker", event.worker.value()}});
  state_.workers.Find(event.worker)->unreachable = true;
  lifecycle_.HandBack(now, *state_.jobs.Find(event.job));
}

void WorkerHandler::OnWorker(TimePoint, Worker& worker, Unrecognized& message) {
  outbox_.Warn("message_unrecognized",
               {{"worker", worker.id.value()}, {"number", std::to_string(message.number)}});
}

void WorkerHandler::OnRegister(TimePoint now, const WorkerId& id, RegisterWorker offer) {
  if (const Status protocol = CheckProtocol("coordinator", "worker", offer.protocol_version);
      !protocol) {
    outbox_.Warn("worker_refused",
                 {{"worker", id.value()}, {"name", offer.name}, {"why", protocol.error().message}});
    outbox_.Emit(SendWorker{id, Refused{protocol.error().message}});
    return;
  }
  if (const Status known = CheckKnown(offer.devices); !known) {
    outbox_.Warn("worker_refused", {{"worker", id.value()}, {"why", known.error().message}});
    outbox_.Emit(SendWorker{id, Refused{"devices" + known.error().message}});
    return;
  }
  // At least one, or jobs that are better judged by this worker would wait for it for ever.
  offer.credits = std::clamp(offer.credits, 1u, kMostCapacity);
  offer.sampling_credits = std::min(offer.sampling_credits, kMaxSamplingCredits);
  if (state_.workers.Find(id) == nullptr)
    outbox_.Say("worker_registered", {{"worker", id.value()}, {"name", offer.name}});
  Worker& worker = state_.workers.Register(id, std::move(offer), now);
  state_.vacancies.Sort(worker);
  if (!silence_due_) silence_due_ = now + state_.settings.dead;
  WelcomeWorker welcome{state_.epoch, state_.settings.heartbeat, state_.settings.lease};
  welcome.cluster = state_.cluster;
  for (const HeldLease& held : worker.offer.held)
    if (auto adopted = Adopt(now, id, held)) welcome.adopted.push_back(*adopted);
  TakeBack(now, id, welcome.adopted);
  outbox_.Emit(SendWorker{id, std::move(welcome)});
  fleet_.TellToLeave(worker);
  fleet_.OnRegistered(worker);
  for (const auto& [run_id, run] : state_.live)
    if (run->learns()) notifier_.AnnounceTo(now, worker, run_id);
}

// A worker that registers drops what is not adopted, and every grant that comes before its welcome:
// nobody need wait for those leases to end, and it is no failure of the jobs. Where a grant has
// crossed an older copy of the registration, the next one's fence replaces it.
void WorkerHandler::TakeBack(TimePoint now, const WorkerId& id,
                             const std::vector<HeldLease>& adopted) {
  std::set<JobId> dropped = state_.leases.TakeUnconfirmed(id);
  for (const JobId job : state_.leases.Of(id))
    if (state_.leases.Find(job)->begun)
      dropped.insert(job);  // the others are sent after the welcome
  for (const HeldLease& held : adopted) dropped.erase(held.job);
  for (const JobId job : dropped) {
    outbox_.Say("lease_given_back", {{"job", std::to_string(job.value())}, {"worker", id.value()}});
    lifecycle_.HandBack(now, *state_.jobs.Find(job));
  }
}

std::optional<HeldLease> WorkerHandler::Adopt(TimePoint now, const WorkerId& id,
                                              const HeldLease& held) {
  Job* job = state_.jobs.Find(held.job);
  if (job == nullptr || job->ended()) return std::nullopt;
  // It may have let go of steps and results that the backup lacks, and the job would never end.
  if (held.fence.epoch <= state_.lost.epoch) return std::nullopt;
  // Another attempt has begun since: what this one holds may not follow from what that one did.
  if (held.fence.attempt != job->attempt) return std::nullopt;
  if (const Lease* lease = state_.leases.Find(job->id); lease != nullptr && lease->confirmed()) {
    // Its own, perhaps under the fence of an adoption that it has not heard of.
    if (lease->worker != id || held.fence > lease->fence) return std::nullopt;
    state_.leases.Renew(job->id, lease->fence, id, now);
    return HeldLease{job->id, lease->fence, lease->device_index};
  }
  if (job->holder != id && !job->holder.value().empty()) return std::nullopt;
  // Unconfirmed since a restart, or queued again because the worker was thought dead: the attempt
  // goes on, unless others of its tenant have taken its place under the cap.
  dispatcher_.Rank();
  if (job->state == JobState::kQueued && state_.shares.AtCap(TenantOf(state_.ClaimOf(*job))))
    return std::nullopt;
  if (!state_.pins.Bind(state_.jobs, *job, state_.workers.Find(id)->DeviceModel(held.device_index)))
    return std::nullopt;
  state_.leases.Release(job->id);
  if (job->state == JobState::kQueued) state_.jobs.Resume(*job);
  const Fence fence{state_.epoch, job->attempt};
  state_.leases.Grant(job->id, fence, id, held.device_index,
                      eligibility_.CreditToAdopt(*state_.workers.Find(id), *job));
  state_.leases.Begin(job->id, fence, now);
  outbox_.Put(job->Change());
  outbox_.Say("lease_adopted", {{"job", std::to_string(job->id.value())}, {"worker", id.value()}});
  return HeldLease{job->id, fence, held.device_index};
}

void WorkerHandler::OnWorker(TimePoint now, Worker& worker, Heartbeat& message) {
  worker.ToldOf(std::move(message.gpus));
  state_.throughput.CountDeviceTime(message.device_time);
  fleet_.CordonFaultyGpus(now, worker);
  outbox_.Emit(SendWorker{worker.id, HeartbeatReply{state_.epoch}});
  fleet_.TellToLeave(worker);
}

void WorkerHandler::OnWorker(TimePoint, Worker&, RegisterWorker&) {}  // OnRegister took it

void WorkerHandler::OnWorker(TimePoint now, Worker& worker, Progress& message) {
  if (!state_.leases.Renew(message.job, message.fence, worker.id, now))
    return outbox_.Emit(SendWorker{worker.id, CancelJob{message.job, message.fence}});
  Job& job = *state_.jobs.Find(message.job);
  if (job.episode() == nullptr) return;
  TrainingRun& run = state_.runs.at(job.episode()->id.run);
  if (run.paused() || run.awaits_servers_of)
    outbox_.Emit(SendWorker{worker.id, RecallJob{message.job, message.fence}});
  if (run.trained_model() && run.SetAwaitsPreparation(job.id, message.awaits_preparation)) {
    state_.jobs.Touch(run.id());
    // A finished preparation is the device's work too, and the wait for a verdict starts with it.
    const VerdictQueue::Device device{worker.id, state_.leases.Find(job.id)->device_index};
    if (!message.awaits_preparation) run.verdicts.CountVerdict(device);
    if (run.verdicts.contains(job.id)) run.verdicts.Arrive(now, job.id, device);
  }
  if (message.extra_time <= Duration()) return;
  state_.leases.AllowExtraTime(job.id, std::min(message.extra_time, kLongestReplyTimeout));
  // The group's deadline keeps its distance from the attempt's.
  const TimePoint group_deadline = state_.leases.Find(job.id)->total_deadline +
                                   (state_.settings.group_deadline - state_.settings.job_deadline);
  if (job.deadline && *job.deadline < group_deadline) state_.jobs.SetDeadline(job, group_deadline);
}

void WorkerHandler::OnWorker(TimePoint, Worker& worker, AskTask& message) {
  // Not there: the job that needed it has ended, and its worker is told so.
  if (const TaskPtr task = state_.tasks.Find(message.number))
    outbox_.Emit(SendWorker{worker.id, TaskGiven{task->number, task->task, state_.epoch}});
}

void WorkerHandler::OnWorker(TimePoint now, Worker& worker, AskSteps& message) {
  for (JobId id : state_.leases.Of(worker.id)) {
    Job& job = *state_.jobs.Find(id);
    if (job.episode() == nullptr || job.episode()->id != message.id) continue;
    // Pages are large: who does not read them must not be able to ask for more and more.
    if (message.first <= job.read_from && now < job.read_at + kReadAgain) return;
    job.read_from = message.first;
    job.read_at = now;
    outbox_.Emit(ReadSteps{worker.id, message});
  }
}

void WorkerHandler::OnWorker(TimePoint now, Worker& worker, JobFailed& message) {
  const Lease* lease = state_.leases.Find(message.job);
  if (lease == nullptr || lease->worker != worker.id || lease->fence != message.fence) return;
  Job& job = *state_.jobs.Find(message.job);
  if (message.recalled) return lifecycle_.HandBack(now, job);
  if (message.handed_back) {
    outbox_.Say("job_handed_back",
                {{"worker", worker.id.value()}, {"job", std::to_string(job.id.value())}});
    worker.leaving = true;  // also if its word of that was lost
    return lifecycle_.HandBack(now, job);
  }
  if (message.weights_held && job.episode() != nullptr) {
    const RunId run = job.episode()->id.run;
    WeightsHold& hold = worker.held[run];
    if (hold.why != message.detail)
      outbox_.Warn("weights_held", {{"worker", worker.id.value()},
                                    {"run", std::to_string(run.value())},
                                    {"why", message.detail}});
    hold = {message.detail, now + state_.settings.repeat};
    return lifecycle_.HandBack(now, job);
  }
  if (message.kind == InfrastructureKind::kBadTask && job.episode() != nullptr)
    return lifecycle_.GiveUpTask(now, job, SetAsideReason::kBadTask, message.detail);
  if (message.policy_refuses && job.episode() != nullptr) {
    TrainingRun& run = state_.runs.at(job.episode()->id.run);
    worker.cannot_write[run.id()] = message.detail;
    if (eligibility_.AllRefuse(run)) {
      lifecycle_.AbandonRun(now, run, RunState::kFailed, message.detail);
      return;
    }
    // That is its worker's lack, and no failure of the job.
    outbox_.Warn("run_refused", {{"worker", worker.id.value()},
                                 {"run", std::to_string(run.id().value())},
                                 {"why", message.detail}});
    job.avoid.insert(worker.id);
    return lifecycle_.HandBack(now, job);
  }
  lifecycle_.FailAttempt(now, job, std::string(ToString(message.kind)) + ": " + message.detail,
                         message.kind);
}

void WorkerHandler::OnWorker(TimePoint, Worker& worker, WeightsInUse& message) {
  // A worker tells at each registration of runs that have long ended here.
  const TrainingRun* run = state_.FindRun(message.run);
  if (run == nullptr || !run->live()) return;
  if (const Status can_be = checks_.CheckWeights(*run, message.version); !can_be)
    return results_.Refuse(worker, can_be.error().message);
  PolicyVersion& in_use = worker.in_use[message.run];
  in_use = std::max(in_use, message.version);
}

void WorkerHandler::OnWorker(TimePoint now, Worker& worker, WeightsRefused& message) {
  const RunId id = message.run;
  TrainingRun* run = state_.FindRun(id);
  if (run == nullptr || !run->live()) return;
  if (const Status can_be = checks_.CheckWeights(*run, message.version); !can_be)
    return results_.Refuse(worker, can_be.error().message);
  // What counted as in use on its disk; newer ones than it once refused it may well use.
  const auto in_use = worker.in_use.find(id);
  if (in_use != worker.in_use.end() && in_use->second == message.version)
    worker.in_use.erase(in_use);
  const auto known = worker.refused.find(id);
  const std::string version = ToString(message.version), why = message.why;
  if (known == worker.refused.end() || known->second.version < message.version) {
    outbox_.Warn("weights_refused", {{"worker", worker.id.value()},
                                     {"run", std::to_string(id.value())},
                                     {"version", version},
                                     {"why", why}});
    worker.refused[id] = std::move(message);
  }
  if (run->samples() && eligibility_.AllRefuse(*run))
    lifecycle_.AbandonRun(now, *run, RunState::kFailed,
                          "no worker's policy accepts its weights " + version + ": " + why);
}

void WorkerHandler::OnWorker(TimePoint, Worker& worker, Leaving&) {
  if (!worker.leaving) outbox_.Say("worker_leaving", {{"worker", worker.id.value()}});
  worker.leaving = true;
  fleet_.SettleDrain(worker.id);
}

void WorkerHandler::RemoveDeadWorkers(TimePoint now) {
  for (const WorkerId& id : state_.workers.Dead(now)) {
    const bool leaving = state_.workers.Find(id)->leaving;
    if (leaving)
      outbox_.Say("worker_left", {{"worker", id.value()}});
    else
      outbox_.Warn("worker_dead", {{"worker", id.value()}});
    if (!leaving) fleet_.OnDead(now, *state_.workers.Find(id));
    for (const JobId lost : state_.leases.Of(id)) {
      Job& job = *state_.jobs.Find(lost);
      leaving ? lifecycle_.HandBack(now, job)
              : lifecycle_.FailAttempt(now, job, "worker lost: silent");
    }
    state_.vacancies.Remove(*state_.workers.Find(id));
    state_.workers.Remove(id);
  }
  silence_due_ = state_.workers.NextDeadline();
}

void WorkerHandler::ExpireLeases(TimePoint now) {
  for (const Lease& lease : state_.leases.Expired(now)) {
    Job& job = *state_.jobs.Find(lease.job);
    if (!lease.confirmed()) {
      lifecycle_.HandBack(now, job);  // nobody came back for it; that says nothing about the job
      continue;
    }
    if (MovesWithItsLane(now, lease)) continue;
    const bool total = lease.total_deadline <= now;
    lifecycle_.TellCancelled(lease);
    lifecycle_.FailAttempt(
        now, job,
        total ? "the attempt's total deadline passed" : "the lease expired without progress");
  }
}

// A list takes turns with the other jobs of its lane, so its time counts from what the lane brought
// last, for whichever of them. That is looked at only when its time seems to be over.
bool WorkerHandler::MovesWithItsLane(TimePoint now, const Lease& lease) {
  const auto& moved = state_.workers.Find(lease.worker)->moved;
  const auto last = moved.find(lease.device_index);
  if (state_.jobs.Find(lease.job)->evaluation() == nullptr || lease.expires <= now ||
      last == moved.end() || last->second + state_.settings.job_deadline <= now)
    return false;
  state_.leases.Extend(lease.job, last->second);
  return true;
}

}  // namespace warpsmith
