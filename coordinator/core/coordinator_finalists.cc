// A run's best candidates, judged again from scratch: after its last episode the store is asked who
// they are (BestOfTask), and each becomes a list of one candidate, which costs none of the budget.
// Once all have ended the store is asked again, since one that did not survive makes room for the
// next best; when it names nobody new, the run's finals are through. Whatever a restart forgets is
// asked for again. Cancelling the run also cancels its confirmations.
// A large run does all this for one page of its tasks after another.
#include "common/model/device_kind.h"
#include "common/model/outcome.h"
#include "coordinator/core/coordinator.h"
#include "coordinator/core/leaderboard.h"

namespace warpsmith {

bool Coordinator::FinalsThrough(TimePoint now, TrainingRun& run) {
  Finals& finals = run.finals;
  if (finals.through || !finals.jobs.empty() || now < finals.ask_at) return finals.through;
  finals.ask_at = now + settings_.repeat;
  // While the store cannot write, questions would pile up behind what it has not written.
  const GetBest page{run.id(), finals.after, settings_.confirmed_at_once};
  if (!StoreStands()) Durably(QueryStore{{}, {finals.round, page}, run.Status(), "", ""});
  return false;
}

void Coordinator::On(TimePoint now, StoreAnswered& event) {
  const auto* best = std::get_if<BestTable>(&event.answer.reply);
  TrainingRun* run = best == nullptr ? nullptr : FindRun(best->run);
  if (run == nullptr || run->state() != RunState::kFinishing || !store_.ok) return;
  // An answer to a question that was asked twice may be older than what came of the first one.
  Finals& finals = run->finals;
  if (finals.through || !finals.jobs.empty() || event.answer.id != finals.round) return;
  ++finals.round;
  for (const BestRow& row : best->rows)
    if (!row.candidate.empty() && !row.confirmation) AddFinalist(now, *run, row);
  finals.through = finals.jobs.empty() && !best->more;
  if (finals.jobs.empty() && best->more) {
    finals.after = best->rows.back().task;
    finals.ask_at = now;
  }
  SettleRun(now, *run);
}

void Coordinator::AddFinalist(TimePoint now, TrainingRun& run, const BestRow& best) {
  const auto task = run.ReadTask(best.task);
  const auto kind = run.device();
  // Of no run that could have judged it.
  if (!task || !kind || CasesOf(*task, *kind).empty()) return;
  EvaluationPlan plan{.key = "",
                      .device = ToString(*kind),
                      .body = {.candidates = {best.candidate},
                               .depth = Depth::kConfirm,
                               .finalist_of = run.id(),
                               .avoid_device = best.evaluation.device.uuid,
                               .claim = {.needs = run.spec().claim.needs},
                               .baselines = run.spec().baselines},
                      .model = best.evaluation.device.name};
  Job& job = jobs_.Add(plan, tasks_.Put(*task), now);
  Put(JobAdded{job.id, std::move(plan), job.task});
  jobs_.SetDeadline(job, now + settings_.group_deadline);
  run.finals.jobs.insert(job.id);
}

void Coordinator::FinalistJudged(const Job& job, const Evaluation& evaluation) {
  if (job.finalist_of() == RunId{} || IsCorrect(evaluation.outcome) ||
      !IsRewarded(evaluation.outcome))
    return;
  TrainingRun& run = runs_.at(job.finalist_of());
  const std::string task = job.task->task.id.value(), label = OutcomeLabel(evaluation.outcome);
  Warn("finalist_failed",
       {{"run", std::to_string(run.id().value())}, {"task", task}, {"outcome", label}});
  run.Note(task + ": a best candidate was " + label + " in its confirmation");
  Put(run.Change());
}

void Coordinator::TellLeaderboard(TimePoint now, const Job& job, const EvaluationResult& result) {
  auto board = BoardOf(job.task->task, job.evaluation()->body, result.index, result.evaluation);
  if (!board) return;
  RankedKernel& kernel = board->kernels.at(0);
  kernel.tenant = TenantOf(ClaimOf(job));
  kernel.confirmed_at_ms = WallMs(now);
  if (const TrainingRun* run = FindRun(job.finalist_of())) {
    kernel.run = run->id();
    kernel.run_name = run->spec().name;
    kernel.policy = {run->spec().policy, run->spec().policy_settings};
  }
  Put(KernelConfirmed{std::move(*board)});
}

// Its place in the table says why there is no confirmation.
void Coordinator::FinalistGivenUp(Job& job) {
  if (job.finalist_of() == RunId{}) return;
  Put(EvaluationAccepted{job.id, 0,
                         Evaluation{.task = job.task->task.id,
                                    .outcome = Infrastructure{job.trouble, job.problem},
                                    .depth = job.evaluation()->body.depth}});
  job.masked = 0;
}

void Coordinator::FinalistEnded(TimePoint now, const Job& job) {
  if (job.finalist_of() == RunId{}) return;
  TrainingRun& run = runs_.at(job.finalist_of());
  run.finals.jobs.erase(job.id);
  run.finals.ask_at = now;
  // As long as they come one after the other, nobody waits in vain.
  for (const JobId other : run.finals.jobs)
    jobs_.SetDeadline(*jobs_.Find(other), now + settings_.group_deadline);
  SettleRun(now, run);
}

std::optional<DeviceWish> Coordinator::WishOf(TimePoint now, const Worker& worker, const Job& job,
                                              DeviceKind kind) const {
  DeviceWish wish = job.queue->needs().Wish(kind);
  wish.other_than = job.evaluation()->body.avoid_device;
  if (worker.Has(wish)) return wish;
  // It has only the one that judged the candidate before: good enough where nobody has another.
  for (const auto& [id, other] : workers_.all())
    if (!other.leaving && !workers_.torpid(other, now) && !job.avoid.contains(id) &&
        other.Has(wish))
      return std::nullopt;
  wish.other_than.clear();
  return wish;
}

}  // namespace warpsmith
