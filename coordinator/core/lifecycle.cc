#include "coordinator/core/lifecycle.h"

#include <algorithm>
#include <set>
#include <vector>

#include "common/base/check.h"
#include "common/model/outcomes/outcome.h"
#include "coordinator/core/required_parts.h"
#include "coordinator/core/server_shares.h"
#include "coordinator/core/waits.h"

namespace warpsmith {
namespace {

constexpr int kLooksARepetition = 4;

int64_t MissingEvaluations(const Job& job) {
  const EpisodePlan* episode = job.episode();
  return episode != nullptr ? episode->turns - int64_t{job.done.evaluations} : job.missing;
}

}  // namespace

void Lifecycle::TellCancelled(const Lease& lease) {
  if (lease.confirmed() && state_.workers.Find(lease.worker) != nullptr)
    outbox_.Emit(SendWorker{lease.worker, CancelJob{lease.job, lease.fence}});
}

void Lifecycle::CancelLease(const Job& job) {
  const Lease* lease = state_.leases.Find(job.id);
  if (lease == nullptr) return;
  TellCancelled(*lease);
  EndLease(job.id);
}

void Lifecycle::EndLease(JobId job) {
  if (const Lease* lease = state_.leases.Find(job); lease != nullptr && lease->confirmed())
    state_.vacancies.Changed(*state_.workers.Find(lease->worker));
  state_.leases.Release(job);
}

void Lifecycle::FailAttempt(TimePoint now, Job& job, const std::string& why,
                            InfrastructureKind kind) {
  const Lease* lease = state_.leases.Find(job.id);
  CHECK(lease != nullptr && lease->confirmed(), "an attempt belongs to a worker");
  const std::optional<uint32_t> alone = job.alone();
  FailedAttempt how{
      .attempt = job.attempt, .kind = kind, .why = why, .ended_at_ms = state_.WallMs(now)};
  if (alone) how.candidate = static_cast<int32_t>(*alone);
  if (Worker* worker = state_.workers.Find(lease->worker)) {
    ++worker->failures;
    how.worker = worker->place();
    how.device = worker->DeviceName(lease->device_index);
    if (MeansDeviceGone(kind)) fleet_.DeviceLost(now, *worker, lease->device_index, job.id, why);
  }
  outbox_.Put(AttemptFailed{job.id, std::move(how)});
  job.avoid.insert(lease->worker);
  EndLease(job.id);
  // One of several candidates that are judged one by one says nothing about the next.
  const uint32_t least = job.judged.size() > 1 && job.suspect() ? kSuspectFailures : 0;
  job.failures = job.progressed ? least : job.failures + 1;
  job.problem = why;
  job.trouble = kind;
  outbox_.Warn("attempt_failed", {{"job", std::to_string(job.id.value())},
                                  {"attempt", std::to_string(job.attempt)},
                                  {"failures", std::to_string(job.failures)},
                                  {"why", why}});
  if (job.failures >= state_.settings.max_failures) {
    if (job.episode()) return GiveUp(now, job, why);
    if (alone) return Quarantine(now, job, *alone, why);
  }
  Duration wait{};
  if (job.failures > 0) {
    wait = state_.settings.retry_base;
    for (uint32_t i = 1; i < job.failures && wait < state_.settings.retry_cap; ++i) wait *= 2;
    wait = std::min(wait, state_.settings.retry_cap);
  }
  state_.jobs.Queue(job, now + wait);
  outbox_.Put(job.Change());
}

void Lifecycle::HandBack(TimePoint now, Job& job) {
  EndLease(job.id);
  state_.jobs.Queue(job, now);
  outbox_.Put(job.Change());
}

void Lifecycle::StartRunsChecked(TimePoint now, const RunStatus& verdict) {
  TrainingRun* run = state_.FindRun(verdict.run);
  if (run == nullptr || !run->live() || std::exchange(run->start_runs_checked, true)) return;
  if (verdict.state == RunState::kFailed)
    return AbandonRun(now, *run, RunState::kFailed, verdict.problem);
  if (run->Change().problem.find(verdict.problem) == std::string::npos) {
    run->Note(verdict.problem);
    outbox_.Put(run->Change());
  }
  state_.learner.Talk(run->id()).told.reset();
  notifier_.TellLearner(now, *run);
}

void Lifecycle::ApplyPause(TimePoint now, TrainingRun& run) {
  notifier_.SendStepLimit(now, run);
  if (!run.paused()) return;
  for (const JobId id : state_.jobs.OfRun(run.id()))
    if (const Lease* lease = state_.leases.Find(id); lease != nullptr && lease->confirmed())
      outbox_.Durably(SendWorker{lease->worker, RecallJob{id, lease->fence}});
}

void Lifecycle::Quarantine(TimePoint now, Job& job, uint32_t index, const std::string& why) {
  const std::string id = std::to_string(job.id.value());
  const std::string what = "in quarantine: " + std::to_string(job.failures) +
                           " consecutive attempts made no progress, on " +
                           std::to_string(job.avoid.size()) + " workers; the last: " + why +
                           "; `warpsmith status --job " + id + "` lists them";
  outbox_.Warn("candidate_quarantined",
               {{"job", id}, {"candidate", std::to_string(index)}, {"why", why}});
  outbox_.Put(EvaluationAccepted{job.id, index,
                                 Evaluation{.task = job.task->task.id,
                                            .outcome = Infrastructure{job.trouble, what},
                                            .depth = job.evaluation()->body.depth}});
  job.judged[index] = true;
  job.problem = "candidate " + std::to_string(index) + " is " + what;
  job.failures = std::min(job.failures, kSuspectFailures);
  if (--job.missing == 0) return FinishJob(now, job);
  state_.jobs.Queue(job, now);
  outbox_.Put(job.Change());
}

void Lifecycle::GiveUp(TimePoint now, Job& job, const std::string& why) {
  job.problem = "given up after " + std::to_string(job.attempt) + " attempts: " + why;
  outbox_.Warn("job_given_up", {{"job", std::to_string(job.id.value())},
                                {"masked_evaluations", std::to_string(MissingEvaluations(job))},
                                {"why", why}});
  if (const EpisodePlan* episode = job.episode())
    state_.runs.at(episode->id.run)
        .CountSetAside({SetAsideReason::kAbandonedEpisode, 1, {episode->task.value()}, why});
  Mask(now, job);
}

void Lifecycle::Mask(TimePoint now, Job& job) {
  job.masked = MissingEvaluations(job);
  if (const EpisodePlan* episode = job.episode()) {
    TrainingRun& run = state_.runs.at(episode->id.run);
    run.GiveUp(episode->id.group, job.masked);
    outbox_.Put(run.Change());
  }
  confirmations_.FinalistGivenUp(job);
  job.missing = 0;
  FinishJob(now, job);
}

void Lifecycle::SetTaskAside(TrainingRun& run, const TaskId& task, SetAsideReason reason,
                             const std::string& why) {
  if (run.IsSetAside(task)) return;
  run.CountSetAside({reason, 1, {task.value()}, why});
  outbox_.Put(run.Change());
  outbox_.Warn("task_set_aside", {{"run", std::to_string(run.id().value())},
                                  {"task", task.value()},
                                  {"reason", ToString(reason)},
                                  {"why", why}});
}

void Lifecycle::GiveUpTask(TimePoint now, const Job& job, SetAsideReason reason,
                           const std::string& why) {
  TrainingRun& run = state_.runs.at(job.episode()->id.run);
  const TaskId task = job.episode()->task;
  SetTaskAside(run, task, reason, why);
  for (const JobId id : state_.jobs.OfRun(run.id())) {
    Job& other = *state_.jobs.Find(id);
    if (other.ended() || other.episode() == nullptr || other.episode()->task != task) continue;
    CancelLease(other);
    other.problem = "its task was set aside: " + why;
    Mask(now, other);
  }
  state_.jobs.Touch(run.id());
  FailIfPointless(now, run);
}

void Lifecycle::ReviewParts(TimePoint now, TrainingRun& run) {
  if (run.awaits_part() && AnyWorkerHasDirectPart(state_, run)) {
    run.ReturnTasksThatLackedPart();
    outbox_.Put(run.Change());
    state_.jobs.Touch(run.id());
  }
  if (AwaitsRegistrations(state_) || !run.samples()) return;
  // A deployed cluster may get a better worker, but `warpsmith up` starts none.
  if (const MissingPart* missing =
          state_.settings.up_starts_workers ? RunPartOfNoWorker(state_, run) : nullptr)
    return AbandonRun(now, run, RunState::kFailed, DescribeLack(*missing));
  const std::set<JobId>& ready = state_.jobs.ReadyOf(run.id());
  for (const JobId id : std::vector(ready.begin(), ready.end())) {
    const Job& job = *state_.jobs.Find(id);
    // The worker of an episode that has started may only be restarting.
    if (job.ended() || (job.attempt > 0 && now < job.ready_at + state_.settings.device_model_wait))
      continue;
    if (const MissingPart* missing = TaskPartOfNoWorker(state_, run, job.task->task))
      GiveUpTask(now, job, SetAsideReason::kMissingPart, DescribeLack(*missing));
  }
}

void Lifecycle::FinishJob(TimePoint now, Job& job) {
  CHECK(state_.leases.Find(job.id) == nullptr && job.missing == 0, "a finished job is nobody's");
  state_.jobs.Finish(job);
  outbox_.Put(job.Change());
  outbox_.Durably(JobEndStored{job.id});
  if (const EpisodePlan* episode = job.episode()) {
    TrainingRun& run = state_.runs.at(episode->id.run);
    run.SetEvaluating(job.id, false);
    if (IsValidationGroup(episode->id.group)) {
      run.validation.EndEpisode(episode->id.group, job.masked);
      outbox_.PutAll(run.validation.TakeChanges());
    }
    notifier_.EpisodeEnded(now, run, episode->id.group);
    SettleRun(now, run);
  }
  FinalistEnded(now, job);
}

void Lifecycle::SendVerdict(TimePoint now, const WeightsValidated& verdict) {
  state_.jobs.Touch(verdict.run);
  if (state_.learner.alive(now)) outbox_.Durably(SendLearner{state_.learner.peer(), verdict});
}

void Lifecycle::FailIfPointless(TimePoint now, TrainingRun& run) {
  if (const std::string why = run.WhyPointless(); !why.empty())
    AbandonRun(now, run, RunState::kFailed, why);
}

void Lifecycle::SettleRun(TimePoint now, TrainingRun& run) {
  if (const auto verdict = comparisons_.Advance(now, run)) SendVerdict(now, *verdict);
  // Callers may hold a list of the run's jobs, so a run with live groups must not end here.
  if (run.live_groups() == 0 && run.validation.running() == nullptr) FailIfPointless(now, run);
  if (run.state() == RunState::kRunning && run.spent() && run.live_groups() == 0) {
    run.SetState(RunState::kFinishing);
    state_.jobs.Touch(run.id());
    outbox_.Put(run.Change());
    outbox_.Say("run_finishing", {{"run", std::to_string(run.id().value())},
                                  {"end_seq", std::to_string(run.ledger.end())}});
    if (run.learns()) {
      state_.learner.Talk(run.id()).told.reset();
      notifier_.TellLearner(now, run);
    }
  }
  if (run.state() != RunState::kFinishing) return;
  // While the learner trains on the last batch the devices are free to judge.
  const bool confirmed = confirmations_.FinalsThrough(now, run);
  if (confirmed && eligibility_.TrainedToTheEnd(now, run))
    EndRun(now, run, RunState::kComplete, "");
}

void Lifecycle::CancelEpisodes(TrainingRun& run, const std::string& why,
                               const std::function<bool(GroupId)>& chosen) {
  for (JobId id : state_.jobs.OfRun(run.id())) {
    Job& job = *state_.jobs.Find(id);
    if (chosen != nullptr && !chosen(job.episode()->id.group)) continue;
    CancelLease(job);
    run.GiveUp(job.episode()->id.group, 0);
    run.SetEvaluating(id, false);
    job.problem = why;
    state_.jobs.Cancel(job);
    outbox_.Put(job.Change());
    outbox_.Durably(JobEndStored{id});
  }
}

// What is under way would go on spending: the run ends with what it has.
void Lifecycle::KeepToLimits(TimePoint now, TrainingRun& run) {
  if (run.state() != RunState::kRunning || run.LimitReached().empty()) return;
  CancelEpisodes(run, "its run reached a limit",
                 [](GroupId group) { return !IsValidationGroup(group); });
  SettleRun(now, run);
}

void Lifecycle::AbandonRun(TimePoint now, TrainingRun& run, RunState state,
                           const std::string& problem) {
  if (run.validation.Abandon()) outbox_.PutAll(run.validation.TakeChanges());
  CancelEpisodes(run, state == RunState::kFailed ? "its run failed" : "its run was cancelled");
  EndRun(now, run, state, problem);
  // A worker leases many confirmations ahead, which would occupy its device long after a cancel.
  for (const JobId id : std::set(run.finals.jobs))
    if (Job& job = *state_.jobs.Find(id);
        job.state == JobState::kQueued || state == RunState::kCancelled || IsComparisonJob(job))
      CancelList(now, job, "its run ended");
}

void Lifecycle::CancelList(TimePoint now, Job& job, const std::string& why) {
  CancelLease(job);
  job.problem = why;
  state_.jobs.Cancel(job);
  outbox_.Put(job.Change());
  outbox_.Say("job_cancelled", {{"job", std::to_string(job.id.value())}, {"why", why}});
  outbox_.Durably(JobEndStored{job.id});
  FinalistEnded(now, job);
}

void Lifecycle::EndRun(TimePoint now, TrainingRun& run, RunState state,
                       const std::string& problem) {
  run.SetState(state, state_.WallMs(now), problem);
  state_.live.erase(run.id());
  state_.ending.insert(run.id());
  retention_.Ended(run);
  comparisons_.Forget(run.id());
  state_.jobs.Touch(run.id());
  outbox_.Put(run.Change());
  outbox_.Say("run_ended", {{"run", std::to_string(run.id().value())},
                            {"state", ToString(state)},
                            {"problem", problem}});
  outbox_.Durably(RunEndStored{run.id()});
}

void Lifecycle::FinalistEnded(TimePoint now, const Job& job) {
  if (job.finalist_of() == RunId{}) return;
  TrainingRun& run = state_.runs.at(job.finalist_of());
  comparisons_.JobEnded(job);
  run.finals.jobs.erase(job.id);
  run.finals.ask_at = now;
  // As long as they come one after the other, nobody waits in vain.
  for (const JobId other : run.finals.jobs)
    state_.jobs.SetDeadline(*state_.jobs.Find(other), now + state_.settings.group_deadline);
  SettleRun(now, run);
}

void Lifecycle::GiveUpOverdueJobs(TimePoint now) {
  for (JobId id : state_.jobs.Overdue(now)) {
    Job& job = *state_.jobs.Find(id);
    if (waits_.HeldBack(now, job)) {
      state_.jobs.SetDeadline(job, now + state_.settings.group_deadline);
      continue;
    }
    const std::string waited = ProblemOf(waits_.WaitsOf(now, job), false);
    CancelLease(job);
    GiveUp(now, job,
           (job.episode() ? "the group's deadline passed" : "its deadline passed") +
               (waited.empty() ? "" : ": " + waited));
  }
  for (const auto& [id, why] : state_.pins.Expire(now, state_.jobs, state_.runs, state_.workers))
    GiveUp(now, *state_.jobs.Find(id), why);
}

void Lifecycle::ReviewRuns(TimePoint now) {
  // One look at all of them, so that thousands that wait cost nothing in between.
  look_at_runs_ = now + state_.settings.repeat / kLooksARepetition;
  ShareServers(state_);
  for (auto next = state_.live.begin(); next != state_.live.end();) {
    TrainingRun& run = *(next++)->second;  // it may end now
    run.stall.Observe(now, run.trained_model() && !run.paused() && HasLeasedEpisodes(state_, run));
    if (const auto* before = IncompleteStageBefore(run, state_.runs); before && !before->live()) {
      AbandonRun(now, run, before->state(), StageProblem(*before, state_.runs));
      continue;
    }
    ReviewParts(now, run);
    if (!run.live()) continue;
    if (run.learns()) notifier_.TellLearner(now, run);
    SettleRun(now, run);
    for (const JobId id : comparisons_.OrphansOf(run))
      if (Job& job = *state_.jobs.Find(id); !job.ended())
        CancelList(now, job, "its comparison was abandoned");
  }
}

std::optional<TimePoint> Lifecycle::NextReview() const {
  if (state_.live.empty()) return std::nullopt;
  return look_at_runs_;
}

}  // namespace warpsmith
