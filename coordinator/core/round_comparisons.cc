#include "coordinator/core/round_comparisons.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/check.h"
#include "coordinator/core/required_parts.h"

namespace warpsmith {
namespace {

// Returns whether another try of the same query would fail too.
bool IsLastingFailure(const RequestFailed& failed) {
  return failed.code == ToString(ErrorCode::kNotFound) ||
         failed.code == ToString(ErrorCode::kCorrupt);
}

}  // namespace

bool IsComparisonJob(const Job& job) {
  return job.finalist_of() != RunId{} && job.evaluation()->body.back_to_back;
}

RoundComparisons::OpenComparison RoundComparisons::Open(const TrainingRun& run,
                                                        const ComparedRounds& with) {
  OpenComparison open{.rounds = {run.validation.running()->number},
                      .over_best = PairedTotals(run.spec().algorithm.episode_reward),
                      .query = ++last_query_};
  const auto side_of = [&](uint32_t round) -> std::optional<size_t> {
    if (round == 0) return std::nullopt;
    if (open.rounds.back() != round) open.rounds.push_back(round);
    return open.rounds.size() - 1;
  };
  open.first_side = side_of(with.first);
  open.best_side = side_of(with.best);
  return open;
}

void RoundComparisons::ChooseTask(const TrainingRun& run, OpenComparison& open) {
  const ValidationRound& round = *run.validation.running();
  while (open.admitted < round.tasks) open.unread.insert(open.admitted++);
  const auto ended = std::ranges::find_if(open.unread, [&](uint32_t position) {
    return !run.IsValidating(ValidationGroup(round.number, position));
  });
  if (ended != open.unread.end()) open.position = open.unread.extract(ended).value();
}

std::optional<WeightsValidated> RoundComparisons::Advance(TimePoint now, TrainingRun& run) {
  if (const auto verdict = run.validation.CompleteWithoutComparison()) {
    open_.erase(run.id());
    outbox_.PutAll(run.validation.TakeChanges());
    return verdict;
  }
  const std::optional<ComparedRounds> with = run.validation.ComparedWith();
  auto found = open_.find(run.id());
  if (found != open_.end() &&
      (!with || found->second.rounds[0] != run.validation.running()->number)) {
    open_.erase(found);
    found = open_.end();
  }
  if (!with) return std::nullopt;
  if (found == open_.end()) found = open_.emplace(run.id(), Open(run, *with)).first;
  OpenComparison& open = found->second;

  if (!open.position) ChooseTask(run, open);
  if (const auto task = open.position ? run.ValidationTask(*open.position) : std::nullopt) {
    if (now < open.ask_at || open.jobs.size() >= state_.settings.confirmed_at_once ||
        outbox_.StoreStands())
      return std::nullopt;
    open.ask_at = now + state_.settings.repeat;
    const GetValidationSamples page{.run = run.id(),
                                    .round = open.rounds[open.read.size() - 1],
                                    .task = *task,
                                    .first = open.read.back().size()};
    outbox_.Durably(QueryStore{.call = {open.query, page}, .status = {.run = run.id()}});
    return std::nullopt;
  }
  if (!open.jobs.empty() || !run.validation.AwaitedComparison()) return std::nullopt;
  const WeightsValidated verdict =
      run.validation.EndComparison(open.over_first, open.over_best, open.best_lacks_kernels);
  open_.erase(found);
  outbox_.PutAll(run.validation.TakeChanges());
  return verdict;
}

TrainingRun* RoundComparisons::On(TimePoint now, StoreAnswered& event) {
  const auto found = std::ranges::find(open_, event.answer.id,
                                       [](const auto& entry) { return entry.second.query; });
  if (found == open_.end()) return nullptr;
  TrainingRun& run = state_.runs.at(found->first);
  OpenComparison& open = found->second;
  const ValidationRound* round = run.validation.running();
  if (round == nullptr || round->number != open.rounds[0] || !open.position) return nullptr;
  auto* page = std::get_if<ValidationSamples>(&event.answer.reply);
  const auto* failed = std::get_if<RequestFailed>(&event.answer.reply);
  if (page == nullptr && (failed == nullptr || !IsLastingFailure(*failed))) return nullptr;

  open.query = ++last_query_;
  open.ask_at = now;
  if (page != nullptr) std::ranges::move(page->samples, std::back_inserter(open.read.back()));
  if (page != nullptr && page->more) return &run;
  if (open.read.size() == open.rounds.size()) {
    if (open.best_side && LacksKernels(open.read[*open.best_side])) open.best_lacks_kernels = true;
    for (TimingBatch& batch : PlanTimings(std::exchange(open.read, {}), *open.position))
      AddJob(now, run, open, std::move(batch));
    open.position.reset();
  }
  open.read.emplace_back();
  return &run;
}

void RoundComparisons::AddJob(TimePoint now, TrainingRun& run, OpenComparison& open,
                              TimingBatch batch) {
  const RunSpec& spec = run.spec();
  if (batch.kernels.empty()) return AddResults(spec, {std::move(batch), {}}, open);
  const auto task = run.ReadTask(batch.task);
  const auto kind = run.device();
  CHECK(task.has_value() && kind.has_value(), "a round has evaluated its tasks on a device");
  EvaluationPlan plan{.key = "",
                      .device = ToString(*kind),
                      .body = TimingJobOf(batch),
                      .model = run.validation.device_model()};
  plan.body.finalist_of = run.id();
  plan.body.claim.needs = NeedsOfTask(state_, run, *task);
  plan.body.reward_formula = spec.reward_formula;
  // No other kind of reward depends on a compiled baseline, and a formula names its own.
  if (spec.reward_formula.empty() && spec.reward == RewardKind::kMilestone)
    plan.body.baselines = BaselinesOfGroup(spec, ValidationGroup(open.rounds[0], 0));
  Job& job = state_.jobs.Add(plan, state_.tasks.Put(*task), now);
  outbox_.Put(JobAdded{job.id, std::move(plan), job.task});
  state_.jobs.SetDeadline(job, now + state_.settings.group_deadline);
  run.finals.jobs.insert(job.id);
  TimingJob& timing = open.jobs[job.id];
  timing.results.resize(batch.kernels.size());
  timing.batch = std::move(batch);
}

void RoundComparisons::AddResults(const RunSpec& spec, TimingJob job, OpenComparison& open) {
  ApplyTimings(job.results, spec.reward, spec.reward_formula, job.batch);
  if (open.first_side) open.over_first.Add(job.batch, *open.first_side, 0);
  if (open.best_side) open.over_best.Add(job.batch, *open.best_side, 0);
}

RoundComparisons::TimingJob* RoundComparisons::FindJob(const Job& job) {
  const auto open = open_.find(job.finalist_of());
  if (open == open_.end()) return nullptr;
  const auto found = open->second.jobs.find(job.id);
  return found == open->second.jobs.end() ? nullptr : &found->second;
}

void RoundComparisons::Judged(const Job& job, const EvaluationResult& result) {
  if (TimingJob* timing = FindJob(job)) timing->results[result.index] = result.evaluation;
}

void RoundComparisons::JobEnded(const Job& job) {
  if (!IsComparisonJob(job)) return;
  outbox_.Put(ListsDeleted{{job.id}});
  TimingJob* timing = FindJob(job);
  if (timing == nullptr) return;
  OpenComparison& open = open_.at(job.finalist_of());
  AddResults(state_.runs.at(job.finalist_of()).spec(), std::move(*timing), open);
  open.jobs.erase(job.id);
}

std::vector<JobId> RoundComparisons::OrphansOf(const TrainingRun& run) const {
  std::vector<JobId> orphans;
  const auto open = open_.find(run.id());
  for (const JobId id : run.finals.jobs)
    if (IsComparisonJob(*state_.jobs.Find(id)) &&
        (open == open_.end() || !open->second.jobs.contains(id)))
      orphans.push_back(id);
  return orphans;
}

}  // namespace warpsmith
