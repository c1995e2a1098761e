#include "coordinator/core/coordinator.h"

#include <algorithm>
#include <set>

#include "common/base/check.h"
#include "common/model/outcome.h"
#include "common/model/weight.h"
#include "coordinator/core/waits.h"

namespace warpsmith {
namespace {

constexpr int kReportsAfterEnd = 6;  // repetitions
constexpr int kLooksARepetition = 4;

}  // namespace

Coordinator::Coordinator(CoordinatorSettings settings, Snapshot snapshot, TimePoint now)
    : settings_(std::move(settings)),
      epoch_(snapshot.epoch),
      lost_(snapshot.lost),
      cluster_(std::move(snapshot.cluster)),
      jobs_(snapshot.highest.job, snapshot.counts),
      leases_(settings_.lease, settings_.job_deadline),
      workers_(settings_.torpid, settings_.dead),
      cordons_(settings_.cordon),
      pins_(settings_, snapshot.model_pins, now),
      learner_(settings_.dead),
      room_(settings_.max_submitted_bytes),
      task_packs_(settings_.max_submitted_bytes / 2, settings_.open_task_pack),
      now_(now) {
  learner_.Restore(snapshot.learners, lost_.learner);
  last_run_ = snapshot.highest.run;
  for (const auto& [tenant, quota] : snapshot.quotas) shares_.SetQuota(tenant, quota);
  for (const CordonChanged& cordon : snapshot.cordons)
    if (!drains_.Restore(cordon)) cordons_.Restore(cordon, now);
  for (RunSnapshot& run : snapshot.runs) {
    const RunId id = run.added.run;
    submissions_.Remember(run.added.key, id);
    TrainingRun& known = runs_.emplace(id, TrainingRun(std::move(run))).first->second;
    if (!known.live()) {
      Ended(known);
      continue;
    }
    live_[id] = &known;
    jobs_.Touch(id);
    room_.Hold(id, {}, WeightOf(known.spec()) + known.packs().bytes(), known.spec().claim.needs);
    task_packs_.Keep(known.packs(), "");
  }
  std::set<JobId> ended;
  for (const auto& [key, job] : snapshot.evaluation_keys) {
    submissions_.Remember(key, job);
    ended.insert(job);
  }
  for (const JobSnapshot& stored : snapshot.jobs) ended.erase(stored.added.job);
  for (const JobId list : ended) submissions_.Ended(list);
  std::map<TaskPtr, TaskPtr> shelved;  // tasks of lists
  for (; !snapshot.jobs.empty(); snapshot.jobs.pop_front()) {
    JobSnapshot& stored = snapshot.jobs.front();
    const JobId id = stored.added.job;
    if (const auto* episode = std::get_if<EpisodePlan>(&stored.added.plan)) {
      TrainingRun& run = runs_.at(episode->id.run);
      const auto task = run.ReadTask(episode->task);
      CHECK(task.has_value(), "an episode's task is one of its run's");
      run.Resume(*episode);
      jobs_.SetDeadline(jobs_.Restore(std::move(stored), tasks_.Put(*task), now),
                        now + settings_.group_deadline);
    } else {
      TaskPtr& task = shelved[stored.added.task];
      if (!task) task = tasks_.Put(stored.added.task->task);
      Job& job = jobs_.Restore(std::move(stored), task, now);
      const EvaluationPlan& list = *job.evaluation();
      room_.Hold(job.id, {}, WeightOf(list.body), list.body.claim.needs);
      if (job.finalist_of() != RunId{}) {
        runs_.at(job.finalist_of()).finals.jobs.insert(job.id);
        jobs_.SetDeadline(job, now + settings_.group_deadline);
      } else if (list.deadline_ms > 0) {
        jobs_.SetDeadline(job, now + std::chrono::milliseconds(list.deadline_ms - WallMs(now)));
      }
    }
    const Job& job = *jobs_.Find(id);
    if (!job.holder.value().empty()) leases_.Remember(job.id, job.holder);
    if (job.state == JobState::kLeased)
      leases_.Unconfirmed(job.id, Fence{epoch_, job.attempt}, job.holder, now);
  }
}

Effects Coordinator::Step(TimePoint now, Event event) { return Step(now, std::span(&event, 1)); }

Effects Coordinator::Step(TimePoint now, std::span<Event> events) {
  now_ = now;
  effects_.clear();
  records_.reserve(2 * events.size());  // they are large, and most events bring one or two
  for (Event& event : events) std::visit([&](auto& what) { On(now, what); }, event);
  CloseDevices(now);
  Dispatch(now);
  for (DeviceModelPinned& pin : pins_.TakeChanges()) Put(std::move(pin));
  DeleteOldLists();
  Rank();
  Flush(now);
  // Who asks the store sees all that was accepted before.
  std::ranges::stable_partition(effects_, [](const Effect& effect) {
    return !std::holds_alternative<QueryStore>(effect) &&
           !std::holds_alternative<ReadSteps>(effect);
  });
  CHECK(jobs_.counts().error() == 0, "submitted = queued + leased + finished + cancelled");
  return std::move(effects_);
}

std::optional<TimePoint> Coordinator::NextDeadline() const {
  std::optional<TimePoint> next;
  const auto consider = [&](std::optional<TimePoint> when) {
    if (when && (!next || *when < *next)) next = when;
  };
  consider(jobs_.NextDeadline());
  consider(leases_.NextDeadline());
  consider(silence_due_);
  consider(pins_.NextDeadline());
  consider(NextRunToDelete());
  consider(cordons_.NextDeadline(now_));
  if (!live_.empty()) consider(look_at_runs_);
  return next;
}

int64_t Coordinator::conservation_error() const {
  int64_t error = std::abs(jobs_.counts().error());
  for (const auto& [id, run] : runs_) error += run.ledger.errors();
  return error;
}

void Coordinator::On(TimePoint now, Stored& event) {
  CHECK(event.batch <= last_batch_, "only a batch that was given can be stored");
  stored_at_ = now;
  while (!waiting_.empty() && waiting_.front().batch <= event.batch) {
    std::vector<AfterStored> actions = std::move(waiting_.front().actions);
    unstored_bytes_ -= waiting_.front().bytes;
    waiting_.pop_front();
    for (AfterStored& action : actions) Perform(now, std::move(action));
  }
}

void Coordinator::On(TimePoint, StoreHealth& event) {
  if (event.ok != store_.ok)
    event.ok ? Say("store_recovered", {}) : Warn("store_failed", {{"why", event.problem}});
  store_ = std::move(event);
}

void Coordinator::On(TimePoint, RedisHealth& event) {
  if (event.ok != redis_.ok) {
    event.ok ? Say("redis_recovered", {}) : Warn("redis_failed", {{"why", event.problem}});
    TouchAll();
  }
  redis_ = std::move(event);
}

void Coordinator::On(TimePoint now, TimePassed&) {
  for (const WorkerId& id : workers_.Dead(now)) {
    const bool leaving = workers_.Find(id)->leaving;
    if (leaving)
      Say("worker_left", {{"worker", id.value()}});
    else
      Warn("worker_dead", {{"worker", id.value()}});
    for (const JobId lost : leases_.Of(id)) {
      Job& job = *jobs_.Find(lost);
      leaving ? HandBack(now, job) : FailAttempt(now, job, "worker lost: silent");
    }
    vacancies_.Remove(*workers_.Find(id));
    workers_.Remove(id);
  }
  silence_due_ = workers_.NextDeadline();
  for (const Lease& lease : leases_.Expired(now)) {
    Job& job = *jobs_.Find(lease.job);
    if (!lease.confirmed()) {
      HandBack(now, job);  // nobody came back for it; that says nothing about the job
      continue;
    }
    if (MovesWithItsLane(now, lease)) continue;
    const bool total = lease.total_deadline <= now;
    TellCancelled(lease);
    FailAttempt(
        now, job,
        total ? "the attempt's total deadline passed" : "the lease expired without progress");
  }
  Rank();
  for (JobId id : jobs_.Overdue(now)) {
    Job& job = *jobs_.Find(id);
    if (HeldBack(now, job)) {
      jobs_.SetDeadline(job, now + settings_.group_deadline);
      continue;
    }
    const std::string waited = ProblemOf(WaitsOf(now, job), false);
    CancelLease(job);
    GiveUp(now, job,
           (job.episode() ? "the group's deadline passed" : "its deadline passed") +
               (waited.empty() ? "" : ": " + waited));
  }
  for (const auto& [id, why] : pins_.Expire(now, jobs_, runs_, workers_))
    GiveUp(now, *jobs_.Find(id), why);
  DeleteOldRuns(now);
  // One look at all of them, so that thousands that wait cost nothing in between.
  look_at_runs_ = now + settings_.repeat / kLooksARepetition;
  for (auto next = live_.begin(); next != live_.end();) {
    TrainingRun& run = *(next++)->second;  // it may end now
    if (const auto* before = IncompleteStageBefore(run, runs_); before && !before->live()) {
      AbandonRun(now, run, before->state(), StageProblem(*before));
      continue;
    }
    if (run.learns()) TellLearner(now, run);
    SettleRun(now, run);
  }
  for (CordonChanged& cordon : cordons_.ForgetOld(now)) Cordoned(std::move(cordon));
  for (CordonChanged& drain : drains_.ForgetBefore(WallMs(now - settings_.cordon.forget)))
    Put(std::move(drain));
}

// A list takes turns with the other jobs of its lane, so its time counts from what the lane brought
// last, for whichever of them. That is looked at only when its time seems to be over.
bool Coordinator::MovesWithItsLane(TimePoint now, const Lease& lease) {
  const auto& moved = workers_.Find(lease.worker)->moved;
  const auto last = moved.find(lease.device_index);
  if (jobs_.Find(lease.job)->evaluation() == nullptr || lease.expires <= now ||
      last == moved.end() || last->second + settings_.job_deadline <= now)
    return false;
  leases_.Extend(lease.job, last->second);
  return true;
}

// ---- ends of things

void Coordinator::TellCancelled(const Lease& lease) {
  if (lease.confirmed() && workers_.Find(lease.worker) != nullptr)
    Emit(SendWorker{lease.worker, CancelJob{lease.job, lease.fence}});
}

void Coordinator::CancelLease(const Job& job) {
  const Lease* lease = leases_.Find(job.id);
  if (lease == nullptr) return;
  TellCancelled(*lease);
  EndLease(job.id);
}

void Coordinator::EndLease(JobId job) {
  if (const Lease* lease = leases_.Find(job); lease != nullptr && lease->confirmed())
    vacancies_.Changed(*workers_.Find(lease->worker));
  leases_.Release(job);
}

void Coordinator::FailAttempt(TimePoint now, Job& job, const std::string& why,
                              InfrastructureKind kind) {
  const Lease* lease = leases_.Find(job.id);
  CHECK(lease != nullptr && lease->confirmed(), "an attempt belongs to a worker");
  const std::optional<uint32_t> alone = job.alone();
  FailedAttempt how{.attempt = job.attempt, .kind = kind, .why = why, .ended_at_ms = WallMs(now)};
  if (alone) how.candidate = static_cast<int32_t>(*alone);
  if (Worker* worker = workers_.Find(lease->worker)) {
    ++worker->failures;
    how.worker = worker->place();
    how.device = worker->DeviceName(lease->device_index);
    if (MeansDeviceGone(kind)) DeviceLost(now, *worker, lease->device_index, why);
  }
  Put(AttemptFailed{job.id, std::move(how)});
  job.avoid.insert(lease->worker);
  EndLease(job.id);
  // One of several candidates that are judged one by one says nothing about the next.
  const uint32_t least = job.judged.size() > 1 && job.suspect() ? kSuspectFailures : 0;
  job.failures = job.progressed ? least : job.failures + 1;
  job.problem = why;
  job.trouble = kind;
  Warn("attempt_failed", {{"job", std::to_string(job.id.value())},
                          {"attempt", std::to_string(job.attempt)},
                          {"failures", std::to_string(job.failures)},
                          {"why", why}});
  if (job.failures >= settings_.max_failures) {
    if (job.episode()) return GiveUp(now, job, why);
    if (alone) return Quarantine(now, job, *alone, why);
  }
  Duration wait{};
  if (job.failures > 0) {
    wait = settings_.retry_base;
    for (uint32_t i = 1; i < job.failures && wait < settings_.retry_cap; ++i) wait *= 2;
    wait = std::min(wait, settings_.retry_cap);
  }
  jobs_.Queue(job, now + wait);
  Put(job.Change());
}

void Coordinator::HandBack(TimePoint now, Job& job) {
  EndLease(job.id);
  jobs_.Queue(job, now);
  Put(job.Change());
}

void Coordinator::Quarantine(TimePoint now, Job& job, uint32_t index, const std::string& why) {
  const std::string id = std::to_string(job.id.value());
  const std::string what = "in quarantine: " + std::to_string(job.failures) +
                           " consecutive attempts made no progress, on " +
                           std::to_string(job.avoid.size()) + " workers; the last: " + why +
                           "; `warpsmith status --job " + id + "` lists them";
  Warn("candidate_quarantined", {{"job", id}, {"candidate", std::to_string(index)}, {"why", why}});
  Put(EvaluationAccepted{job.id, index,
                         Evaluation{.task = job.task->task.id,
                                    .outcome = Infrastructure{job.trouble, what},
                                    .depth = job.evaluation()->body.depth}});
  job.judged[index] = true;
  job.problem = "candidate " + std::to_string(index) + " is " + what;
  job.failures = std::min(job.failures, kSuspectFailures);
  if (--job.missing == 0) return FinishJob(now, job);
  jobs_.Queue(job, now);
  Put(job.Change());
}

void Coordinator::GiveUp(TimePoint now, Job& job, const std::string& why) {
  const EpisodePlan* episode = job.episode();
  job.masked = episode != nullptr ? episode->turns - int64_t{job.done.evaluations} : job.missing;
  job.problem = "given up after " + std::to_string(job.attempt) + " attempts: " + why;
  Warn("job_given_up", {{"job", std::to_string(job.id.value())},
                        {"masked_evaluations", std::to_string(job.masked)},
                        {"why", why}});
  if (episode != nullptr) runs_.at(episode->id.run).GiveUp(episode->id.group, job.masked);
  FinalistGivenUp(job);
  job.missing = 0;
  FinishJob(now, job);
}

void Coordinator::FinishJob(TimePoint now, Job& job) {
  CHECK(leases_.Find(job.id) == nullptr && job.missing == 0, "a finished job is nobody's");
  jobs_.Finish(job);
  Put(job.Change());
  Durably(JobEndStored{job.id});
  if (const EpisodePlan* episode = job.episode()) {
    TrainingRun& run = runs_.at(episode->id.run);
    if (IsValidationGroup(episode->id.group)) {
      const auto verdict = run.validation.EndEpisode(job.masked);
      Put(run.validation.Change());
      if (verdict) jobs_.Touch(run.id());
      if (verdict && learner_.alive(now)) Durably(SendLearner{learner_.peer(), *verdict});
    }
    SettleRun(now, run);
  }
  FinalistEnded(now, job);
}

void Coordinator::SettleRun(TimePoint now, TrainingRun& run) {
  if (run.state() == RunState::kRunning && run.spent() && run.live_groups() == 0) {
    run.SetState(RunState::kFinishing);
    jobs_.Touch(run.id());
    Put(run.Change());
    Say("run_finishing",
        {{"run", std::to_string(run.id().value())}, {"end_seq", std::to_string(run.ledger.end())}});
    if (run.learns()) {
      learner_.Talk(run.id()).told.reset();
      TellLearner(now, run);
    }
  }
  if (run.state() != RunState::kFinishing) return;
  // While the learner trains on the last batch the devices are free to judge.
  const bool confirmed = FinalsThrough(now, run);
  if (confirmed && TrainedToTheEnd(now, run)) EndRun(now, run, RunState::kComplete, "");
}

bool Coordinator::TrainedToTheEnd(TimePoint now, const TrainingRun& run) const {
  if (!run.learns()) return true;
  if (run.validation.running() != nullptr) return false;
  const auto* talk = learner_.FindTalk(run.id());
  if (!run.ledger.drained() || talk == nullptr || !talk->trained) return false;
  // What is known to be consumed from a watermark only is reported soon; once the run has ended,
  // the learner forgets it. Reports that were lost with their process are not waited for for ever.
  return run.ledger.fateless() == 0 || now - *talk->trained >= kReportsAfterEnd * settings_.repeat;
}

void Coordinator::CancelEpisodes(TrainingRun& run, const std::string& why,
                                 bool (*chosen)(GroupId)) {
  for (JobId id : jobs_.OfRun(run.id())) {
    Job& job = *jobs_.Find(id);
    if (chosen != nullptr && !chosen(job.episode()->id.group)) continue;
    CancelLease(job);
    run.GiveUp(job.episode()->id.group, 0);
    job.problem = why;
    jobs_.Cancel(job);
    Put(job.Change());
    Durably(JobEndStored{id});
  }
}

// What is under way would go on spending: the run ends with what it has.
void Coordinator::KeepToLimits(TimePoint now, TrainingRun& run) {
  if (run.state() != RunState::kRunning || run.LimitReached().empty()) return;
  CancelEpisodes(run, "its run reached a limit",
                 [](GroupId group) { return !IsValidationGroup(group); });
  SettleRun(now, run);
}

void Coordinator::AbandonRun(TimePoint now, TrainingRun& run, RunState state,
                             const std::string& problem) {
  if (run.validation.Abandon()) Put(run.validation.Change());
  CancelEpisodes(run, state == RunState::kFailed ? "its run failed" : "its run was cancelled");
  EndRun(now, run, state, problem);
  // A worker leases many confirmations ahead, which would occupy its device long after a cancel.
  for (const JobId id : std::set(run.finals.jobs))
    if (Job& job = *jobs_.Find(id); job.state == JobState::kQueued || state == RunState::kCancelled)
      CancelList(now, job, "its run ended");
}

void Coordinator::CancelList(TimePoint now, Job& job, const std::string& why) {
  CancelLease(job);
  job.problem = why;
  jobs_.Cancel(job);
  Put(job.Change());
  Say("job_cancelled", {{"job", std::to_string(job.id.value())}, {"why", why}});
  Durably(JobEndStored{job.id});
  FinalistEnded(now, job);
}

void Coordinator::EndRun(TimePoint now, TrainingRun& run, RunState state,
                         const std::string& problem) {
  run.SetState(state, WallMs(now), problem);
  live_.erase(run.id());
  ending_.insert(run.id());
  Ended(run);
  jobs_.Touch(run.id());
  Put(run.Change());
  Say("run_ended", {{"run", std::to_string(run.id().value())},
                    {"state", ToString(state)},
                    {"problem", problem}});
  Durably(RunEndStored{run.id()});
}

// ---- effects and durability

void Coordinator::Perform(TimePoint now, AfterStored&& action) {
  if (auto* effect = std::get_if<Effect>(&action)) {
    Emit(std::move(*effect));
  } else if (auto* grant = std::get_if<GrantStored>(&action)) {
    SendGrant(now, *grant);
  } else if (auto* job = std::get_if<JobEndStored>(&action)) {
    jobs_.Forget(job->job);
    leases_.Forget(job->job);
    room_.Release(job->job);
    submissions_.Ended(job->job);
  } else if (auto* deletion = std::get_if<RunDeletionStored>(&action)) {
    runs_.erase(deletion->run);
  } else {
    const RunId run = std::get<RunEndStored>(action).run;
    ending_.erase(run);
    learner_.Forget(run);
    workers_.ForgetRun(run);
    room_.Release(run);
    if (!runs_.at(run).learns()) return;
    Emit(CloseStream{run});
    if (learner_.alive(now)) Emit(SendLearner{learner_.peer(), ForgetRun{run}});
  }
}

void Coordinator::Flush(TimePoint now) {
  last_ack_.clear();
  if (!records_.empty()) {
    waiting_.push_back(
        {++last_batch_, now, std::exchange(record_bytes_, 0), std::exchange(after_, {})});
    Emit(StoreRecords{last_batch_, std::exchange(records_, {})});
  } else if (!waiting_.empty()) {
    auto& actions = waiting_.back().actions;
    std::move(after_.begin(), after_.end(), std::back_inserter(actions));
    after_.clear();
  } else {
    for (AfterStored& action : std::exchange(after_, {})) Perform(now, std::move(action));
  }
}

void Coordinator::TouchAll() {
  for (const auto& [id, run] : live_) jobs_.Touch(id);
}

TrainingRun* Coordinator::FindRun(RunId id) {
  const auto found = runs_.find(id);
  return found == runs_.end() ? nullptr : &found->second;
}

int64_t Coordinator::WallMs(TimePoint now) const {
  return settings_.started_wall_ms +
         std::chrono::duration_cast<std::chrono::milliseconds>(now - settings_.started).count();
}

TimePoint Coordinator::SteadyTime(int64_t wall_ms) const {
  return settings_.started + std::chrono::milliseconds(wall_ms - settings_.started_wall_ms);
}

}  // namespace warpsmith
