#include "coordinator/core/result_handler.h"

#include <algorithm>

#include "common/model/messages/weight.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/plausible.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/runs/discards.h"
#include "common/model/runs/set_aside.h"

namespace warpsmith {
namespace {

// Why nobody can judge by the task; empty: somebody can.
std::string WhyBadTask(const Outcome& outcome) {
  const auto* trouble = std::get_if<Infrastructure>(&outcome);
  return trouble != nullptr && trouble->kind == InfrastructureKind::kBadTask ? trouble->detail : "";
}

}  // namespace

void ResultHandler::OnWorker(TimePoint now, Worker& worker, StepsDone& message) {
  if (const auto ack = Take(now, worker, message)) outbox_.Acknowledge(worker.id, *ack);
}

void ResultHandler::OnWorker(TimePoint now, Worker& worker, EvaluationResult& message) {
  state_.leases.Renew(message.job, message.fence, worker.id, now);
  if (outbox_.Defers()) return;  // its worker keeps it, and says it again
  const AckEvaluation ack{message.job, message.index};
  Take(now, worker, message);
  outbox_.AcknowledgeEvaluation(worker, ack);
}

// A request is abandoned when its run ends, so the run need not be live.
void ResultHandler::OnWorker(TimePoint now, Worker& worker, UnrecordedSpending& message) {
  TrainingRun* run = state_.FindRun(message.run);
  if (run == nullptr || run->is_being_deleted) return;
  if (const Status can_be = CheckSpending(message.spent); !can_be)
    return Refuse(worker, can_be.error().message);
  run->SpendUnrecorded(message.spent);
  outbox_.Put(run->Change());
  lifecycle_.KeepToLimits(now, *run);
}

std::optional<AckSteps> ResultHandler::Take(TimePoint now, Worker& worker, StepsDone& message) {
  Steps& steps = message.steps;
  const AckSteps all{message.job, message.first + static_cast<uint32_t>(steps.size()),
                     message.ended};
  Job* job = state_.jobs.Find(message.job);
  if (job == nullptr || job->ended() || job->episode() == nullptr) return all;  // nobody waits
  if (!state_.leases.Renew(job->id, message.fence, worker.id, now)) {
    // Where the lease is its own, the word of the new fence is on its way.
    const Lease* lease = state_.leases.Find(job->id);
    if (lease == nullptr || lease->worker != worker.id)
      outbox_.Emit(SendWorker{worker.id, CancelJob{job->id, message.fence}});
    return std::nullopt;
  }
  if (!outbox_.store_ok() || outbox_.Defers()) return std::nullopt;  // its worker says them again
  const uint32_t first = job->done.steps;
  if (message.first > first) return AckSteps{job->id, first, false};  // some were lost on the way
  steps.erase(steps.begin(), steps.begin() + std::min<int64_t>(first - message.first,
                                                               static_cast<int64_t>(steps.size())));
  const EpisodeSummary before = job->done;
  EpisodeSummary done = before;
  Status can_be;
  for (auto& step : steps) {
    if (auto* judged = std::get_if<Judged>(&step);
        judged != nullptr && MaskAbsurdSpeedup(judged->evaluation.outcome))
      judged->reward = 0;
    Count(step, done);
    if (can_be) can_be = checks_.CheckStep(worker, *job, step);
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
  if (before.generations == 0 || job->reply_tokens > 0) job->reply_tokens += ReplyTokensOf(steps);
  if (!steps.empty()) {
    job->progressed = true;
    state_.leases.Extend(job->id, now);
    state_.jobs.SetDeadline(*job, now + state_.settings.group_deadline);
    const EpisodePlan& plan = *job->episode();
    const int32_t device = state_.leases.Find(job->id)->device_index;
    worker.moved[device] = now;
    const bool validates = IsValidationGroup(plan.id.group);
    if (TrainingRun& run = state_.runs.at(plan.id.run); run.trained_model()) {
      const auto is_reply = [](const Step& step) {
        return std::holds_alternative<Generation>(step);
      };
      run.SetEvaluating(job->id, is_reply(steps.back()));
      if (!std::ranges::all_of(steps, is_reply)) run.verdicts.CountVerdict({worker.id, device});
      if (is_reply(steps.back())) run.verdicts.Arrive(now, job->id, {worker.id, device});
      state_.runs_with_new_steps.insert(run.id());
      state_.jobs.Touch(run.id());
    }
    for (const auto& step : steps)
      if (const auto* judged = std::get_if<Judged>(&step)) {
        fleet_.DeviceJudged(now, worker, device, job->id, judged->evaluation.outcome);
        CountGpuTime(*job, judged->evaluation);
        if (!validates) state_.runs.at(plan.id.run).Evaluated(plan.task, *judged);
      }
    for (const SetAsideItems& items : SetAsideIn(steps, plan.task))
      if (BlamesTask(items.reason))
        lifecycle_.SetTaskAside(state_.runs.at(plan.id.run), plan.task, items.reason,
                                items.example);
    if (TrainingRun& run = state_.runs.at(plan.id.run); run.CountSetAside(plan, steps))
      outbox_.Put(run.Change());
    if (std::ranges::any_of(steps, IsProgress)) state_.runs.at(plan.id.run).stall.Progress(now);
    if (!validates) state_.throughput.CountTokens(plan.id.run, steps);
    const size_t bytes = WeightOf(steps);
    StepsAccepted accepted{job->id, plan.id, plan.task, before, std::move(steps)};
    if (TrainingRun& run = state_.runs.at(plan.id.run); validates) {
      run.validation.Score(accepted);
      outbox_.PutAll(run.validation.TakeChanges());
    } else if (run.Spend(accepted.steps)) {
      outbox_.Put(run.Change());
    }
    outbox_.PutResult(std::move(accepted), bytes);
  }
  TrainingRun& run = state_.runs.at(job->episode()->id.run);
  if (message.ended) EndEpisode(now, worker, *job, message.finished_at_ms);
  lifecycle_.FailIfPointless(now, run);
  lifecycle_.KeepToLimits(now, run);
  return AckSteps{message.job, done.steps, message.ended};
}

void ResultHandler::EndEpisode(TimePoint now, Worker& worker, Job& job, int64_t finished_at_ms) {
  ++worker.results;
  const EpisodePlan& plan = *job.episode();
  const auto lane = static_cast<size_t>(state_.leases.Find(job.id)->device_index);
  Trajectory trajectory{.id = plan.id, .task = plan.task, .finished_at_ms = finished_at_ms};
  if (lane < worker.offer.devices.size()) trajectory.device = worker.offer.devices[lane];
  trajectory.left_out = job.done;
  trajectory.left_out_reply_tokens = job.reply_tokens;
  TrainingRun& run = state_.runs.at(plan.id.run);
  const auto seq = run.Accept(plan.id.group, job.done);
  outbox_.Put(TrajectoryAccepted{job.id, seq, std::move(trajectory)});
  if (seq) outbox_.Durably(ExtendStream{run.id(), *seq + 1});
  ResultDone(now, worker, job);
}

void ResultHandler::Take(TimePoint now, Worker& worker, EvaluationResult& message) {
  Job* job = state_.jobs.Find(message.job);
  if (job == nullptr || job->ended() || job->evaluation() == nullptr) return;
  MaskAbsurdSpeedup(message.evaluation.outcome);
  if (const Status can_be = checks_.CheckResult(worker, *job, message); !can_be) {
    RefuseResult(now, worker, *job, can_be.error().message);
    return;
  }
  if (job->judged[message.index]) return;  // the first one won
  const Lease* lease = state_.leases.Find(job->id);
  const bool holds =
      lease != nullptr && lease->worker == worker.id && lease->fence == message.fence;
  if (holds)
    fleet_.DeviceJudged(now, worker, lease->device_index, job->id, message.evaluation.outcome);
  const std::optional<uint32_t> alone = job->alone();
  const auto all_sick = [&] {
    return alone ? job->sick.contains(*alone) : job->sick.size() == job->missing;
  };
  const auto fail_attempt = [&] {
    lifecycle_.FailAttempt(now, *job, Describe(Outcome(job->last_failure)), job->last_failure.kind);
  };
  if (const auto* trouble = std::get_if<Infrastructure>(&message.evaluation.outcome);
      trouble != nullptr && WhyBadTask(message.evaluation.outcome).empty() && !trouble->provoked &&
      !IsPermanent(trouble->kind)) {
    // Nobody's fault, so it is tried again elsewhere: the attempt has failed once nothing else of
    // it is to come.
    if (!holds) return;
    job->sick.insert(message.index);
    job->last_failure = *trouble;
    if (all_sick()) fail_attempt();
    return;
  }
  // A late result does not count if the job has moved to another device model.
  if (IsRewarded(message.evaluation.outcome) &&
      !state_.pins.Bind(state_.jobs, *job, message.evaluation.device.name))
    return;
  ++worker.results;
  if (holds) worker.moved[lease->device_index] = now;
  if (TrainingRun* run = state_.FindRun(job->finalist_of()); holds && run && run->trained_model())
    run->verdicts.CountVerdict({worker.id, lease->device_index});
  CountGpuTime(*job, message.evaluation);
  message.evaluation.attempt = job->evaluation()->body.back_to_back ? message.fence.attempt : 0;
  comparisons_.Judged(*job, message);
  confirmations_.FinalistJudged(*job, message.evaluation);
  confirmations_.TellLeaderboard(now, *job, message);
  const size_t bytes = WeightOf(message.evaluation);
  outbox_.PutResult(EvaluationAccepted{job->id, message.index, std::move(message.evaluation)},
                    bytes);
  job->sick.erase(message.index);
  job->judged[message.index] = true;
  // Of several candidates that are judged one by one the next is not to blame for this one.
  job->failures = std::min(job->failures, kSuspectFailures);
  ResultDone(now, worker, *job);
  if (job->ended()) return;
  if (alone == message.index) {  // that was all of this attempt; the next candidate's turn
    if (job->state != JobState::kLeased) return;
    lifecycle_.CancelLease(*job);
    state_.jobs.Queue(*job, now);
    outbox_.Put(job->Change());
  } else if (all_sick()) {
    fail_attempt();
  }
}

void ResultHandler::CountGpuTime(const Job& job, const Evaluation& evaluation) {
  state_.gpu_time.Count(TenantOf(state_.ClaimOf(job)), evaluation);
}

void ResultHandler::ResultDone(TimePoint now, const Worker& worker, Job& job) {
  job.progressed = true;
  if (--job.missing > 0) return;
  // A late result of an earlier attempt can end a list that somebody else works on.
  const Lease* lease = state_.leases.Find(job.id);
  if (lease != nullptr && lease->worker == worker.id)
    lifecycle_.EndLease(job.id);
  else
    lifecycle_.CancelLease(job);
  lifecycle_.FinishJob(now, job);
}

void ResultHandler::Refuse(Worker& worker, const std::string& why) {
  ++worker.disbelieved;
  outbox_.Warn("worker_disbelieved", {{"worker", worker.id.value()}, {"why", why}});
}

void ResultHandler::RefuseResult(TimePoint now, Worker& worker, Job& job, const std::string& why) {
  Refuse(worker, "job " + std::to_string(job.id.value()) + ": " + why);
  const Lease* lease = state_.leases.Find(job.id);
  if (lease == nullptr || lease->worker != worker.id) {
    outbox_.Emit(SendWorker{worker.id, CancelJob{job.id, {}, why}});
    return;
  }
  outbox_.Emit(SendWorker{worker.id, CancelJob{job.id, lease->fence, why}});
  lifecycle_.FailAttempt(now, job, "its worker sent an implausible result: " + why,
                         InfrastructureKind::kInternal);
}

}  // namespace warpsmith
