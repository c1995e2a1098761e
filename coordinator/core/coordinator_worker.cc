// What workers say.
#include <algorithm>

#include "common/model/earlier_release.h"
#include "common/model/known.h"
#include "common/model/plausible.h"
#include "common/model/reply_time.h"
#include "common/model/weight.h"
#include "coordinator/core/archive.h"
#include "coordinator/core/coordinator.h"

namespace warpsmith {
namespace {

// Jobs at once; more is a mistake, and every one of them would be made and granted in one step.
constexpr uint32_t kMostCapacity = 1024;

// The least time until steps that were read for a worker are read for it again.
constexpr Duration kReadAgain = std::chrono::seconds(1);

// Why nobody can judge by the task; empty: somebody can.
std::string WhyBadTask(const Outcome& outcome) {
  const auto* trouble = std::get_if<Infrastructure>(&outcome);
  return trouble != nullptr && trouble->kind == InfrastructureKind::kBadTask ? trouble->detail : "";
}

}  // namespace

void Coordinator::On(TimePoint now, WorkerSaid& event) {
  if (auto* offer = std::get_if<RegisterWorker>(&event.message)) {
    OnRegister(now, event.worker, std::move(*offer));
    return;
  }
  Worker* worker = workers_.Find(event.worker);
  if (worker == nullptr) {
    // Whatever it said, it says again once it has registered.
    Emit(SendWorker{event.worker, Unknown{}});
    return;
  }
  if (workers_.torpid(*worker, now)) vacancies_.Changed(*worker);
  worker->Heard(now);
  const auto handle = [&]<typename Message>(Message& message) {
    if constexpr (std::is_same_v<Message, AskArchive>) {
      if (auto read = AnswerArchiveRequest(now, worker->id, message, jobs_, leases_, runs_))
        Emit(*std::move(read));
    } else {
      OnWorker(now, *worker, message);
    }
  };
  std::visit(handle, event.message);
}

void Coordinator::On(TimePoint now, GrantUnsent& event) {
  const Lease* lease = leases_.Find(event.job);
  if (lease == nullptr || lease->worker != event.worker || lease->fence != event.fence) return;
  Say("grant_unsent",
      {{"job", std::to_string(event.job.value())}, {"worker", event.worker.value()}});
  workers_.Find(event.worker)->unreachable = true;
  HandBack(now, *jobs_.Find(event.job));
}

// Of a later release, and nothing that this one's peers must say.
void Coordinator::OnWorker(TimePoint, Worker& worker, Unrecognized& message) {
  Warn("message_unrecognized",
       {{"worker", worker.id.value()}, {"number", std::to_string(message.number)}});
}

Result<uint32_t> Coordinator::CommonProtocol(const char* peer, uint32_t oldest, uint32_t newest) {
  newest = std::max(newest, oldest);
  if (newest >= kOldestProtocol && oldest <= kNewestProtocol)
    return std::min(newest, kNewestProtocol);
  return Fail(ErrorCode::kInvalidInput,
              "this coordinator supports protocols " + std::to_string(kOldestProtocol) + " to " +
                  std::to_string(kNewestProtocol) + ", the " + peer + " " + std::to_string(oldest) +
                  " to " + std::to_string(newest) +
                  ": only releases that are at most one apart are compatible");
}

void Coordinator::OnRegister(TimePoint now, const WorkerId& id, RegisterWorker offer) {
  const auto protocol = CommonProtocol("worker", offer.protocol_version, offer.newest_protocol);
  if (!protocol) {
    Warn("worker_refused",
         {{"worker", id.value()}, {"name", offer.name}, {"why", protocol.error().message}});
    Emit(SendWorker{id, Refused{protocol.error().message}});
    return;
  }
  if (const Status known = CheckKnown(offer.devices); !known) {
    Warn("worker_refused", {{"worker", id.value()}, {"why", known.error().message}});
    Emit(SendWorker{id, Refused{"devices" + known.error().message}});
    return;
  }
  // At least one, or jobs that are better judged by this worker would wait for it for ever.
  offer.capacity = std::clamp(offer.capacity, 1u, kMostCapacity);
  offer.credits = std::min(offer.credits, kMostCapacity);
  if (workers_.Find(id) == nullptr)
    Say("worker_registered", {{"worker", id.value()}, {"name", offer.name}});
  Worker& worker = workers_.Register(id, std::move(offer), *protocol, now);
  vacancies_.Sort(worker);
  if (!silence_due_) silence_due_ = now + settings_.dead;
  WelcomeWorker welcome{epoch_, settings_.heartbeat, settings_.lease, {}, *protocol};
  for (const HeldLease& held : worker.offer.held)
    if (auto adopted = Adopt(now, id, held)) welcome.adopted.push_back(*adopted);
  TakeBack(now, id, welcome.adopted);
  Emit(SendWorker{id, std::move(welcome)});
  TellToLeave(worker);
  cordoned_.insert(id);
  for (const auto& [run_id, run] : live_)
    if (run->learns()) AnnounceTo(now, worker, run_id);
}

// A worker that registers drops what is not adopted, and every grant that comes before its welcome:
// nobody need wait for those leases to end, and it is no failure of the jobs. Where a grant has
// crossed an older copy of the registration, the next one's fence replaces it.
void Coordinator::TakeBack(TimePoint now, const WorkerId& id,
                           const std::vector<HeldLease>& adopted) {
  std::set<JobId> dropped = leases_.TakeUnconfirmed(id);
  for (const JobId job : leases_.Of(id))
    if (leases_.Find(job)->begun) dropped.insert(job);  // the others are sent after the welcome
  for (const HeldLease& held : adopted) dropped.erase(held.job);
  for (const JobId job : dropped) {
    Say("lease_given_back", {{"job", std::to_string(job.value())}, {"worker", id.value()}});
    HandBack(now, *jobs_.Find(job));
  }
}

std::optional<HeldLease> Coordinator::Adopt(TimePoint now, const WorkerId& id,
                                            const HeldLease& held) {
  Job* job = jobs_.Find(held.job);
  if (job == nullptr || job->ended()) return std::nullopt;
  // It may have let go of steps and results that the backup lacks, and the job would never end.
  if (held.fence.epoch <= lost_.epoch) return std::nullopt;
  // Another attempt has begun since: what this one holds may not follow from what that one did.
  if (held.fence.attempt != job->attempt) return std::nullopt;
  if (const Lease* lease = leases_.Find(job->id); lease != nullptr && lease->confirmed()) {
    // Its own, perhaps under the fence of an adoption that it has not heard of.
    if (lease->worker != id || held.fence > lease->fence) return std::nullopt;
    leases_.Renew(job->id, lease->fence, id, now);
    return HeldLease{job->id, lease->fence, lease->device_index};
  }
  if (job->holder != id && !job->holder.value().empty()) return std::nullopt;
  // Unconfirmed since a restart, or queued again because the worker was thought dead: the attempt
  // goes on, unless others of its tenant have taken its place under the cap.
  Rank();
  if (job->state == JobState::kQueued && shares_.AtCap(TenantOf(ClaimOf(*job))))
    return std::nullopt;
  if (!pins_.Bind(jobs_, *job, workers_.Find(id)->DeviceModel(held.device_index)))
    return std::nullopt;
  leases_.Release(job->id);
  if (job->state == JobState::kQueued) jobs_.Resume(*job);
  const Fence fence{epoch_, job->attempt};
  leases_.Grant(job->id, fence, id, held.device_index,
                HasUrgentRoom(*workers_.Find(id), *job) ? Credit::kUrgent : Credit::kCommon);
  leases_.Begin(job->id, fence, now);
  Put(job->Change());
  Say("lease_adopted", {{"job", std::to_string(job->id.value())}, {"worker", id.value()}});
  return HeldLease{job->id, fence, held.device_index};
}

void Coordinator::OnWorker(TimePoint, Worker& worker, Heartbeat& message) {
  worker.ToldOf(std::move(message.gpus));
  Emit(SendWorker{worker.id, HeartbeatReply{epoch_}});
  TellToLeave(worker);
}

void Coordinator::OnWorker(TimePoint, Worker&, RegisterWorker&) {}  // OnRegister took it

void Coordinator::OnWorker(TimePoint now, Worker& worker, Progress& message) {
  if (!leases_.Renew(message.job, message.fence, worker.id, now))
    return Emit(SendWorker{worker.id, CancelJob{message.job, message.fence}});
  Job& job = *jobs_.Find(message.job);
  if (job.episode() == nullptr || message.extra_time <= Duration()) return;
  leases_.AllowExtraTime(job.id, std::min(message.extra_time, kLongestReplyTimeout));
  // The group's deadline keeps its distance from the attempt's.
  const TimePoint group_deadline =
      leases_.Find(job.id)->total_deadline + (settings_.group_deadline - settings_.job_deadline);
  if (job.deadline && *job.deadline < group_deadline) jobs_.SetDeadline(job, group_deadline);
}

void Coordinator::OnWorker(TimePoint now, Worker& worker, StepsDone& message) {
  if (const auto ack = Take(now, worker, message)) Acknowledge(worker.id, *ack);
}

// Release 0.1 sends an episode whole, and again until it is acknowledged: under the fence of its
// next lease, where the one that it had is gone.
void Coordinator::OnWorker(TimePoint now, Worker& worker, TrajectoryResult& message) {
  const AckTrajectory ack{message.trajectory.id};
  UseSteps(message.trajectory);
  StepsDone steps{message.job, message.fence,
                  0,           std::move(message.trajectory.steps),
                  true,        message.trajectory.finished_at_ms};
  if (Take(now, worker, steps)) Acknowledge(worker.id, ack);
}

void Coordinator::OnWorker(TimePoint, Worker& worker, AskTask& message) {
  // Not there: the job that needed it has ended, and its worker is told so.
  if (const TaskPtr task = tasks_.Find(message.number))
    Emit(SendWorker{worker.id, TaskGiven{task->number, task->task, epoch_}});
}

void Coordinator::OnWorker(TimePoint now, Worker& worker, AskSteps& message) {
  for (JobId id : leases_.Of(worker.id)) {
    Job& job = *jobs_.Find(id);
    if (job.episode() == nullptr || job.episode()->id != message.id) continue;
    // Pages are large: who does not read them must not be able to ask for more and more.
    if (message.first <= job.read_from && now < job.read_at + kReadAgain) return;
    job.read_from = message.first;
    job.read_at = now;
    Emit(ReadSteps{worker.id, message});
  }
}

void Coordinator::OnWorker(TimePoint now, Worker& worker, EvaluationResult& message) {
  leases_.Renew(message.job, message.fence, worker.id, now);
  if (Defers()) return;  // its worker keeps it, and says it again
  const AckEvaluation ack{message.job, message.index};
  Take(now, worker, message);
  if (JoinsTheLast(worker, ack)) return;
  const size_t place = after_.size();
  Acknowledge(worker.id, ack);
  if (place < after_.size()) last_ack_[ack.job] = place;
}

bool Coordinator::Defers() {
  results_deferred_ += TooMuchUnstored();
  return TooMuchUnstored();
}

// Results of a list that follow each other and go into one batch are acknowledged by one message.
bool Coordinator::JoinsTheLast(const Worker& worker, const AckEvaluation& ack) {
  const auto place = last_ack_.find(ack.job);
  if (place == last_ack_.end() || IsRelease01(worker.protocol)) return false;
  auto* send = std::get_if<SendWorker>(std::get_if<Effect>(&after_.at(place->second)));
  auto* last =
      send && send->worker == worker.id ? std::get_if<AckEvaluation>(&send->message) : nullptr;
  if (last == nullptr || last->following == UINT16_MAX ||
      uint64_t{last->index} + last->following + 1 != ack.index)
    return false;
  ++last->following;
  return true;
}

// Whatever became of a result, its sender may forget it once what we know is durable. While the
// store cannot write, what is said again and again and holds nothing new must not pile up here: it
// will be said once more.
void Coordinator::Acknowledge(const WorkerId& worker, CoordinatorToWorker ack) {
  if (!StoreStands() || !records_.empty()) Durably(SendWorker{worker, std::move(ack)});
}

std::optional<AckSteps> Coordinator::Take(TimePoint now, Worker& worker, StepsDone& message) {
  Steps& steps = message.steps;
  const AckSteps all{message.job, message.first + static_cast<uint32_t>(steps.size()),
                     message.ended};
  Job* job = jobs_.Find(message.job);
  if (job == nullptr || job->ended() || job->episode() == nullptr) return all;  // nobody waits
  if (!leases_.Renew(job->id, message.fence, worker.id, now)) {
    // Where the lease is its own, the word of the new fence is on its way.
    const Lease* lease = leases_.Find(job->id);
    if (lease == nullptr || lease->worker != worker.id)
      Emit(SendWorker{worker.id, CancelJob{job->id, message.fence}});
    return std::nullopt;
  }
  if (!store_.ok || Defers()) return std::nullopt;  // its worker says them again
  const uint32_t first = job->done.steps;
  if (message.first > first) return AckSteps{job->id, first, false};  // some were lost on the way
  steps.erase(steps.begin(), steps.begin() + std::min<int64_t>(first - message.first,
                                                               static_cast<int64_t>(steps.size())));
  std::string bad_task;
  const EpisodeSummary before = job->done;
  EpisodeSummary done = before;
  Status can_be;
  for (auto& step : steps) {
    if (auto* judged = std::get_if<Judged>(&step);
        judged != nullptr && MaskAbsurdSpeedup(judged->evaluation.outcome))
      judged->reward = 0;
    Count(step, done);
    if (can_be) can_be = CheckStep(worker, *job, step);
    if (can_be && done.evaluations > done.generations)
      can_be = Fail(ErrorCode::kInvalidInput, "an evaluation that precedes its candidate");
  }
  if (can_be && (done.steps > kMaxSteps || (message.ended && done.steps == 0) ||
                 int64_t{done.evaluations} > job->episode()->turns))
    can_be = Fail(ErrorCode::kInvalidInput, "more steps than the episode has, or none");
  if (!can_be) {
    RefuseResult(now, worker, *job, can_be.error().message);
    return all;
  }
  job->done = done;
  if (!steps.empty()) {
    job->progressed = true;
    leases_.Extend(job->id, now);
    jobs_.SetDeadline(*job, now + settings_.group_deadline);
    const EpisodePlan& plan = *job->episode();
    const int32_t device = leases_.Find(job->id)->device_index;
    worker.moved[device] = now;
    const bool validates = IsValidationGroup(plan.id.group);
    for (const auto& step : steps)
      if (const auto* judged = std::get_if<Judged>(&step)) {
        DeviceJudged(now, worker, device, judged->evaluation.outcome);
        if (!validates) runs_.at(plan.id.run).Evaluated(plan.task, *judged);
        if (const std::string why = WhyBadTask(judged->evaluation.outcome); !why.empty())
          bad_task = why.find(plan.task.value()) == std::string::npos
                         ? "task " + plan.task.value() + ": " + why
                         : why;
      }
    const size_t bytes = WeightOf(steps);
    StepsAccepted accepted{job->id, plan.id, plan.task, before, std::move(steps)};
    if (TrainingRun& run = runs_.at(plan.id.run); validates) {
      run.validation.Score(accepted);
      Put(run.validation.Change());
    } else if (run.Spend(accepted.steps)) {
      Put(run.Change());
    }
    PutResult(std::move(accepted), bytes);
  }
  TrainingRun& run = runs_.at(job->episode()->id.run);
  if (message.ended) EndEpisode(now, worker, *job, message.finished_at_ms);
  // Each of its evaluations would be masked: better none than a budget spent on nothing.
  if (!bad_task.empty() && run.live()) AbandonRun(now, run, RunState::kFailed, bad_task);
  KeepToLimits(now, run);
  return AckSteps{message.job, done.steps, message.ended};
}

void Coordinator::EndEpisode(TimePoint now, Worker& worker, Job& job, int64_t finished_at_ms) {
  ++worker.results;
  const EpisodePlan& plan = *job.episode();
  const auto lane = static_cast<size_t>(leases_.Find(job.id)->device_index);
  Trajectory trajectory{.id = plan.id, .task = plan.task, .finished_at_ms = finished_at_ms};
  if (lane < worker.offer.devices.size()) trajectory.device = worker.offer.devices[lane];
  trajectory.left_out = job.done;
  TrainingRun& run = runs_.at(plan.id.run);
  const auto seq = run.Accept(plan.id.group, job.done);
  Put(TrajectoryAccepted{job.id, seq, std::move(trajectory)});
  if (seq) Durably(ExtendStream{run.id(), *seq + 1});
  ResultDone(now, worker, job);
}

void Coordinator::Take(TimePoint now, Worker& worker, EvaluationResult& message) {
  Job* job = jobs_.Find(message.job);
  if (job == nullptr || job->ended() || job->evaluation() == nullptr) return;
  MaskAbsurdSpeedup(message.evaluation.outcome);
  if (const Status can_be = CheckResult(worker, *job, message); !can_be) {
    RefuseResult(now, worker, *job, can_be.error().message);
    return;
  }
  if (job->judged[message.index]) return;  // the first one won
  const Lease* lease = leases_.Find(job->id);
  const bool holds =
      lease != nullptr && lease->worker == worker.id && lease->fence == message.fence;
  if (holds) DeviceJudged(now, worker, lease->device_index, message.evaluation.outcome);
  const std::optional<uint32_t> alone = job->alone();
  const auto all_sick = [&] {
    return alone ? job->sick.contains(*alone) : job->sick.size() == job->missing;
  };
  if (IsInfrastructure(message.evaluation.outcome) &&
      WhyBadTask(message.evaluation.outcome).empty()) {
    // Nobody's fault, so it is tried again elsewhere: the attempt has failed once nothing else of
    // it is to come.
    if (!holds) return;
    job->sick.insert(message.index);
    if (all_sick())
      FailAttempt(now, *job, Describe(message.evaluation.outcome),
                  std::get<Infrastructure>(message.evaluation.outcome).kind);
    return;
  }
  // A late result does not count if the job has moved to another device model.
  if (IsRewarded(message.evaluation.outcome) &&
      !pins_.Bind(jobs_, *job, message.evaluation.device.name))
    return;
  ++worker.results;
  if (holds) worker.moved[lease->device_index] = now;
  FinalistJudged(*job, message.evaluation);
  TellLeaderboard(now, *job, message);
  const size_t bytes = WeightOf(message.evaluation);
  PutResult(EvaluationAccepted{job->id, message.index, std::move(message.evaluation)}, bytes);
  job->sick.erase(message.index);
  job->judged[message.index] = true;
  // Of several candidates that are judged one by one the next is not to blame for this one.
  job->failures = std::min(job->failures, kSuspectFailures);
  ResultDone(now, worker, *job);
  if (job->ended()) return;
  if (alone == message.index) {  // that was all of this attempt; the next candidate's turn
    if (job->state != JobState::kLeased) return;
    CancelLease(*job);
    jobs_.Queue(*job, now);
    Put(job->Change());
  } else if (all_sick()) {
    FailAttempt(now, *job, "every missing result ended in an infrastructure failure");
  }
}

void Coordinator::ResultDone(TimePoint now, const Worker& worker, Job& job) {
  job.progressed = true;
  if (--job.missing > 0) return;
  // A late result of an earlier attempt can end a list that somebody else works on.
  const Lease* lease = leases_.Find(job.id);
  if (lease != nullptr && lease->worker == worker.id)
    EndLease(job.id);
  else
    CancelLease(job);
  FinishJob(now, job);
}

void Coordinator::OnWorker(TimePoint now, Worker& worker, JobFailed& message) {
  const Lease* lease = leases_.Find(message.job);
  if (lease == nullptr || lease->worker != worker.id || lease->fence != message.fence) return;
  Job& job = *jobs_.Find(message.job);
  if (message.handed_back) {
    Say("job_handed_back",
        {{"worker", worker.id.value()}, {"job", std::to_string(job.id.value())}});
    worker.leaving = true;  // also if its word of that was lost
    return HandBack(now, job);
  }
  if (message.weights_held && job.episode() != nullptr) {
    const RunId run = job.episode()->id.run;
    WeightsHold& hold = worker.held[run];
    if (hold.why != message.detail)
      Warn("weights_held", {{"worker", worker.id.value()},
                            {"run", std::to_string(run.value())},
                            {"why", message.detail}});
    hold = {message.detail, now + settings_.repeat};
    return HandBack(now, job);
  }
  // A worker of an earlier release reports a reward formula as an unknown value of this field.
  const bool lacks_formulas = message.detail.find(".reward (value ") != std::string::npos;
  if (lacks_formulas) message.detail = "reward formulas need a newer worker; upgrade the workers";
  if ((message.policy_refuses || lacks_formulas) && job.episode() != nullptr) {
    TrainingRun& run = runs_.at(job.episode()->id.run);
    worker.cannot_write[run.id()] = message.detail;
    if (AllRefuse(run)) {
      AbandonRun(now, run, RunState::kFailed, message.detail);
      return;
    }
    // That is its worker's lack, and no failure of the job.
    Warn("run_refused", {{"worker", worker.id.value()},
                         {"run", std::to_string(run.id().value())},
                         {"why", message.detail}});
    job.avoid.insert(worker.id);
    return HandBack(now, job);
  }
  FailAttempt(now, job, std::string(ToString(message.kind)) + ": " + message.detail, message.kind);
}

void Coordinator::OnWorker(TimePoint, Worker& worker, WeightsInUse& message) {
  // A worker tells at each registration of runs that have long ended here.
  const TrainingRun* run = FindRun(message.run);
  if (run == nullptr || !run->live()) return;
  if (const Status can_be = CheckWeights(*run, message.version); !can_be)
    return Refuse(worker, can_be.error().message);
  PolicyVersion& in_use = worker.in_use[message.run];
  in_use = std::max(in_use, message.version);
}

void Coordinator::OnWorker(TimePoint now, Worker& worker, WeightsRefused& message) {
  const RunId id = message.run;
  TrainingRun* run = FindRun(id);
  if (run == nullptr || !run->live()) return;
  if (const Status can_be = CheckWeights(*run, message.version); !can_be)
    return Refuse(worker, can_be.error().message);
  // What counted as in use on its disk; newer ones than it once refused it may well use.
  const auto in_use = worker.in_use.find(id);
  if (in_use != worker.in_use.end() && in_use->second == message.version)
    worker.in_use.erase(in_use);
  if (const auto* talk = learner_.FindTalk(id); IsRelease01(worker.protocol) && talk != nullptr &&
                                                talk->weights && !talk->weights->files.empty())
    message.why +=
        "; release 0.1 does not support sharded weights: upgrade the worker, or raise "
        "--weights-shard-kib of the learner";
  const auto known = worker.refused.find(id);
  const std::string version = ToString(message.version), why = message.why;
  if (known == worker.refused.end() || known->second.version < message.version) {
    Warn("weights_refused", {{"worker", worker.id.value()},
                             {"run", std::to_string(id.value())},
                             {"version", version},
                             {"why", why}});
    worker.refused[id] = std::move(message);
  }
  if (run->samples() && AllRefuse(*run))
    AbandonRun(now, *run, RunState::kFailed,
               "no worker's policy accepts its weights " + version + ": " + why);
}

std::pair<size_t, size_t> Coordinator::Refusals(const TrainingRun& run) const {
  const PolicyVersion& required = run.line.required();
  const auto kind = KindFor(run);
  std::pair<size_t, size_t> able_and_refusing{0, 0};
  if (!kind) return able_and_refusing;
  for (const auto& [id, worker] : workers_.all()) {
    if (worker.leaving || !worker.Can(run.spec().policy) || !worker.Owns(run.Wish(*kind))) continue;
    ++able_and_refusing.first;
    if (worker.Refuses(run.id(), required)) ++able_and_refusing.second;
  }
  return able_and_refusing;
}

bool Coordinator::AllRefuse(const TrainingRun& run) const {
  const auto [able, refusing] = Refusals(run);
  return able > 0 && refusing == able;
}

void Coordinator::OnWorker(TimePoint, Worker& worker, Leaving&) {
  if (!worker.leaving) Say("worker_leaving", {{"worker", worker.id.value()}});
  worker.leaving = true;
  if (auto settled = drains_.Settle(worker.id)) Put(*std::move(settled));
}

void Coordinator::AnnounceTo(TimePoint now, Worker& worker, RunId run) {
  const auto* talk = learner_.FindTalk(run);
  if (talk == nullptr || !talk->weights) return;
  const auto in_use = worker.in_use.find(run);
  if (in_use != worker.in_use.end() && in_use->second >= talk->weights->version) return;
  worker.announced.emplace(run, now);
  Emit(SendWorker{worker.id, *talk->weights});
}

}  // namespace warpsmith
