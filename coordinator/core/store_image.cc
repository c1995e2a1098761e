#include "coordinator/core/store_image.h"

#include <algorithm>
#include <ranges>

#include "common/base/check.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/runs/validation.h"
#include "common/model/scores/score_rows.h"
#include "coordinator/core/archive.h"
#include "coordinator/core/ended_jobs.h"
#include "coordinator/core/evaluation_pages.h"
#include "coordinator/core/finalists.h"
#include "coordinator/core/improvements.h"
#include "coordinator/core/leaderboard.h"
#include "coordinator/core/ledger.h"
#include "coordinator/core/puct.h"
#include "coordinator/core/request_failures.h"
#include "coordinator/core/start_runs.h"
#include "coordinator/core/tenant_views.h"
#include "coordinator/core/training_samples.h"

namespace warpsmith {

void StoreImage::Apply(const std::vector<Record>& records) {
  for (const Record& record : records) std::visit([&](const auto& what) { On(what); }, record);
}

StoreImage::StoredRun& StoreImage::Live(RunId id) {
  StoredRun& run = runs_.at(id);
  CHECK(run.changed.live(), "what a run has ended with stays");
  return run;
}

void StoreImage::On(const RunAdded& record) {
  StoredRun& run = runs_[record.run];
  CHECK(run.added.run == RunId{}, "a run is added once");
  run.added = record;
  run.tasks = TaskIndex(record.spec, record.packs);
  run.changed.run = record.run;
  highest_.run = std::max(highest_.run, record.run.value());
}

void StoreImage::On(const RunChanged& record) { runs_.at(record.run).changed = record; }

void StoreImage::On(const RunDeleted& record) {
  std::erase_if(jobs_, [&](const auto& entry) {
    const JobPlan& plan = entry.second.added.plan;
    const auto* episode = std::get_if<EpisodePlan>(&plan);
    return (episode ? episode->id.run : std::get<EvaluationPlan>(plan).body.finalist_of) ==
           record.run;
  });
  runs_.erase(record.run);
}

void StoreImage::On(const ListsDeleted& record) {
  for (const JobId job : record.jobs) jobs_.erase(job);
}

void StoreImage::On(const TenantChanged& record) { quotas_[record.tenant] = record.quota; }

void StoreImage::On(const GpuTimeCounted& record) { gpu_seconds_[record.tenant] = record.seconds; }

void StoreImage::On(const JobAdded& record) {
  CHECK(!jobs_.contains(record.job), "a job is added once");
  StoredJob& job = jobs_[record.job];
  job.added = record;
  job.changed.job = record.job;
  highest_.job = std::max(highest_.job, record.job.value());
  if (const auto* episode = std::get_if<EpisodePlan>(&record.plan))
    CHECK(Live(episode->id.run).episodes.emplace(episode->id, record.job).second,
          "an episode is one job");
}

void StoreImage::On(const JobChanged& record) {
  StoredJob& job = jobs_.at(record.job);
  if (const auto* episode = std::get_if<EpisodePlan>(&job.added.plan);
      episode != nullptr && !IsValidationGroup(episode->id.group))
    Live(episode->id.run).masked += record.masked_evaluations - job.changed.masked_evaluations;
  job.changed = record;
}

void StoreImage::On(const AttemptFailed& record) {
  jobs_.at(record.job).failed.push_back(record.how);
}

void StoreImage::On(const CordonChanged& record) {
  cordons_.erase(record.what);
  if (!record.lifted) cordons_.emplace(record.what, record);
}

void StoreImage::On(const DeviceModelPinned& record) {
  model_pins_.erase(record.scope);
  if (!record.model.empty()) model_pins_.emplace(record.scope, record.model);
}

void StoreImage::On(const StepsAccepted& record) {
  StoredJob& job = jobs_.at(record.job);
  CHECK(record.before == job.done, "steps are accepted once, in order");
  StoredRun& run = Live(record.id.run);
  for (const Step& step : record.steps) {
    if (std::holds_alternative<Judged>(step) && !IsValidationGroup(record.id.group))
      run.evaluations.emplace_back(record.job, static_cast<uint32_t>(job.steps.size()));
    job.steps.push_back(step);
    Count(step, job.done);
  }
  for (const StoredSample& stored : ValidationSamplesOf(record))
    run.samples.emplace(std::pair(record.id, stored.sample.turn), stored);
}

void StoreImage::On(const TrajectoryAccepted& record) {
  const TrajectoryId& id = record.trajectory.id;
  StoredRun& run = Live(id.run);
  CHECK(run.trajectories.emplace(id, record).second, "an episode ends once");
  if (!record.publish_seq) return;
  CHECK(*record.publish_seq == run.stream.size(), "a stream has no gap");
  run.stream.push_back(id);
  const EpisodeSummary episode = Summarize(record.trajectory);
  LedgerEntry entry;
  entry.group = id.group;
  entry.oldest = episode.oldest;
  entry.rewarded = episode.rewarded;
  run.ledger.push_back(entry);
}

void StoreImage::On(const EvaluationAccepted& record) {
  CHECK(jobs_.at(record.job).evaluations.emplace(record.index, record.evaluation).second,
        "the first accepted result wins");
}

void StoreImage::On(const ScorePublished& record) {
  size_t kept = 1;
  std::erase_if(scores_, [&](const ScoreSummary& old) {
    return old.tenant == record.score.tenant &&
           (old.name == record.score.name || kept++ >= kMaxScores);
  });
  scores_.insert(scores_.begin(), record.score);
}

void StoreImage::On(const KernelConfirmed& record) {
  confirmed_.push_back(record.board);
  std::vector<RankedKernel> board;
  std::vector<size_t> places;
  for (size_t i = 0; i < confirmed_.size(); ++i)
    if (KeyOf(confirmed_[i]) == KeyOf(record.board)) {
      board.push_back(confirmed_[i].kernels.at(0));
      places.push_back(i);
    }
  for (const size_t i : LeavingBoard(board) | std::views::reverse)
    confirmed_.erase(confirmed_.begin() + static_cast<long>(places[i]));
}

void StoreImage::On(const LearnerRegistered& record) {
  highest_.learner = std::max(highest_.learner, record.incarnation);
  learners_.push_back(record);
}

void StoreImage::On(const LearnerTookOver& record) {
  for (LearnerRegistered& learner : learners_)
    if (learner.incarnation == record.incarnation) learner.took_over = true;
}

void StoreImage::On(const LineForked& record) { Live(record.run).forks.push_back(record); }

void StoreImage::On(const CheckpointRecorded& record) {
  Live(record.checkpoint.run).checkpoints.emplace(record.checkpoint.version, record.checkpoint);
}

void StoreImage::On(const TrajectoryConsumed& record) {
  LedgerEntry& entry = Live(record.run).ledger.at(record.publish_seq);
  entry.consumed = true;
  entry.fate = record.fate;
  entry.by = record.by;
}

void StoreImage::On(const ConsumptionUndone& record) {
  LedgerEntry& entry = Live(record.run).ledger.at(record.publish_seq);
  entry.consumed = false;
  entry.fate.reset();
  entry.by = {};
}

void StoreImage::On(const ValidationChanged& record) {
  std::vector<ValidationRound>& rounds = Live(record.run).validations;
  if (record.round.number == rounds.size() + 1) rounds.emplace_back();
  ValidationRound& round = rounds.at(record.round.number - 1);
  CHECK(round.state == ValidationState::kRunning, "a validation round changes only while it runs");
  round = record.round;
}

RunSnapshot StoreImage::SnapshotOf(const StoredRun& run) const {
  RunSnapshot row{run.added, run.changed, {}, {}, run.ledger, run.forks, {}};
  for (const RunEvaluation& evaluation : EvaluationsOf(run))
    CountEvaluation(row.counters, evaluation.plan.task, evaluation.turn.judged->evaluation.outcome);
  row.counters.trajectories = std::ranges::count_if(
      run.trajectories, [](const auto& entry) { return !IsValidationGroup(entry.first.group); });
  row.validations = run.validations;
  row.counters.masked_evaluations = run.masked;
  for (const auto& [version, checkpoint] : run.checkpoints) row.checkpoints.push_back(version);
  if (run.changed.live() && run.added.spec.task_order == TaskOrder::kLearningProgress)
    for (const RunEvaluation& evaluation : EvaluationsOf(run))
      if (const Judged& judged = *evaluation.turn.judged; IsRewarded(judged.evaluation.outcome))
        row.trends[evaluation.plan.task].Add(judged.reward, run.added.spec.algorithm);
  if (run.changed.live()) {
    for (const auto& [turn, stored] : run.samples)
      if (run.validations.at(RoundOfGroup(stored.sample.group) - 1).state ==
          ValidationState::kRunning)
        row.validation_samples.push_back(stored.sample);
    return row;
  }
  row.added.packs = {};
  row.added.spec.task_packs.clear();
  row.added.spec.suites.clear();
  row.added.spec.demonstrations.clear();
  return {.added = row.added,
          .changed = row.changed,
          .counters = row.counters,
          .training = Summarize(Ledger(row.ledger), LineOf(row)),
          .validations = row.validations};
}

Snapshot StoreImage::BeginEpoch() {
  Snapshot snapshot;
  snapshot.epoch = ++epoch_;
  snapshot.cluster = cluster_;
  snapshot.learners = learners_;
  snapshot.highest = highest_;
  snapshot.quotas = quotas_;
  snapshot.model_pins = model_pins_;
  snapshot.gpu_seconds = gpu_seconds_;
  for (const auto& [what, cordon] : cordons_) snapshot.cordons.push_back(cordon);
  for (const auto& [id, run] : runs_) snapshot.runs.push_back(SnapshotOf(run));
  for (const auto& [id, job] : jobs_) {
    ++snapshot.counts.submitted;
    const auto* list = std::get_if<EvaluationPlan>(&job.added.plan);
    if (list != nullptr && !list->key.empty()) snapshot.evaluation_keys[list->key] = id;
    switch (job.changed.state) {
      case JobState::kQueued: ++snapshot.counts.queued; break;
      case JobState::kLeased: ++snapshot.counts.leased; break;
      case JobState::kFinished: ++snapshot.counts.finished; continue;
      case JobState::kCancelled: ++snapshot.counts.cancelled; continue;
    }
    JobSnapshot row{job.added, job.changed, job.done, {}};
    for (const auto& [index, evaluation] : job.evaluations) row.judged.push_back(index);
    snapshot.jobs.push_back(std::move(row));
  }
  return snapshot;
}

std::vector<TrajectoryAccepted> StoreImage::Stream(RunId id, uint64_t from, size_t limit) const {
  std::vector<TrajectoryAccepted> found;
  const auto run = runs_.find(id);
  if (run == runs_.end()) return found;
  for (uint64_t seq = from; seq < run->second.stream.size() && found.size() < limit; ++seq) {
    found.push_back(run->second.trajectories.at(run->second.stream[seq]));
    Trajectory& trajectory = found.back().trajectory;
    trajectory.steps = jobs_.at(found.back().job).steps;
    trajectory.left_out.reset();
    trajectory.left_out_reply_tokens = 0;
  }
  return found;
}

StepsPage StoreImage::Steps(const AskSteps& ask, size_t limit) const {
  StepsPage page{ask.id, ask.first, {}};
  const auto run = runs_.find(ask.id.run);
  if (run == runs_.end()) return page;
  const auto job = run->second.episodes.find(ask.id);
  if (job == run->second.episodes.end()) return page;
  const std::vector<Step>& steps = jobs_.at(job->second).steps;
  for (size_t i = ask.first; i < steps.size() && page.steps.size() < limit; ++i)
    page.steps.push_back(steps[i]);
  return page;
}

std::vector<ArchivedKernel> StoreImage::Archive(const ArchiveQuery& query) const {
  const auto evaluation = [&](const JudgedStep& step) -> const Evaluation& {
    return std::get<Judged>(jobs_.at(step.job).steps[step.index]).evaluation;
  };
  std::vector<RunId> newest_first = query.earlier_runs;
  newest_first.insert(newest_first.begin(), query.run);
  std::vector<GroupEvaluation> all;
  GroupId end = query.group;
  for (const RunId id : newest_first) {
    const auto run = runs_.find(id);
    if (run == runs_.end()) continue;
    std::vector<GroupEvaluation> own;
    for (const auto& [job, index] : run->second.evaluations) {
      const auto& plan = std::get<EpisodePlan>(jobs_.at(job).added.plan);
      if (plan.task == query.task && plan.id.group < end)
        own.push_back({plan.id.group, {job, index}, SpeedupOf(evaluation({job, index}).outcome)});
    }
    for (const GroupEvaluation& one : own) end = std::min(end, one.group);
    all.insert(all.begin(), own.begin(), own.end());
  }
  std::vector<JudgedStep> ranked;
  for (const GroupEvaluation& one : all)
    if (IsCorrect(evaluation(one.step).outcome)) ranked.push_back(one.step);
  std::ranges::stable_sort(ranked, std::greater(), [&](const JudgedStep& step) {
    return SpeedupOf(evaluation(step).outcome);
  });
  ranked.resize(std::min(ranked.size(), kArchiveRankedEvaluations));
  std::vector<ArchivedKernel> pool;
  for (const JudgedStep& step : query.continues
                                    ? PuctPool(std::move(all), query.group, query.parents)
                                    : ArchivePool(ranked)) {
    const auto* written = std::get_if<Generation>(&jobs_.at(step.job).steps[step.index - 1]);
    pool.push_back({written != nullptr ? CandidateOf(*written) : "", evaluation(step)});
  }
  return ArchiveFrom(std::move(pool), query);
}

std::vector<StoreImage::RunEvaluation> StoreImage::EvaluationsOf(const StoredRun& run) const {
  std::vector<RunEvaluation> evaluations;
  for (const auto& [id, place] : run.evaluations) {
    const StoredJob& job = jobs_.at(id);
    const std::vector<TurnView> turns = TurnsOf(job.steps);
    const auto* judged = std::get_if<Judged>(&job.steps[place]);
    const auto turn = std::find_if(turns.begin(), turns.end(),
                                   [&](const TurnView& view) { return view.judged == judged; });
    if (turn == turns.end()) continue;
    evaluations.push_back(
        {std::get<EpisodePlan>(job.added.plan), *turn, static_cast<int32_t>(turn - turns.begin())});
  }
  return evaluations;
}

ClientReply StoreImage::Query(const QueryStore& query) const {
  if (std::holds_alternative<GetBest>(query.call.request)) return Best(query);
  if (std::holds_alternative<GetHistory>(query.call.request)) return HistoryOf(query);
  if (const auto* ask = std::get_if<GetEvaluation>(&query.call.request)) return EvaluationOf(*ask);
  if (const auto* ask = std::get_if<GetRunEvaluations>(&query.call.request)) {
    EvaluationPager pager(*ask);
    const GetHistory range{ask->run, ask->first, pager.capacity() + 1};
    auto history =
        std::get<History>(HistoryOf({.call = {.request = range}, .status = query.status}));
    for (size_t i = 0; i < history.evaluations.size() && !pager.full(); ++i)
      pager.Add(std::move(history.evaluations[i]),
                std::get<JudgedCandidate>(EvaluationOf({ask->run, ask->first + i + 1})));
    return pager.Take(history.evaluations.size());
  }
  if (const auto* ask = std::get_if<GetLeaderboard>(&query.call.request))
    return LeaderboardOf(*ask, query.tenant);
  if (const auto* ask = std::get_if<AskSteps>(&query.call.request)) return Steps(*ask, kMaxSteps);
  if (const auto* ask = std::get_if<ListJobs>(&query.call.request))
    return EndedJobsOf(*ask, query.tenant);
  if (std::holds_alternative<ListScores>(query.call.request))
    return ScoresFor(query.tenant, {scores_});
  if (std::holds_alternative<GetRunScores>(query.call.request)) {
    const ClientReply all = HistoryOf({.call = {.request = GetHistory{}}, .status = query.status});
    return ScoreRowOf("", SamplesOfRun(std::get<History>(all).evaluations));
  }
  if (const auto* ask = std::get_if<GetValidationSamples>(&query.call.request))
    return SamplesOf(*ask, query.client.value().empty());
  if (const auto* ask = std::get_if<GetTrainingSamples>(&query.call.request))
    return TrainingSamplesOf(*ask, query.status.state);
  if (const std::optional<RunId> checked = RunToCheck(query.call.request)) {
    const auto verdict = CheckStartRuns(*checked, [&](RunId id) {
      const auto run = runs_.find(id);
      return run == runs_.end() ? std::nullopt : std::optional(run->second.added);
    });
    return verdict ? ClientReply(*verdict) : FailureReply(verdict.error());
  }
  return JobOf(query);
}

ClientReply StoreImage::Best(const QueryStore& query) const {
  const RunId id = query.status.run;
  const std::vector<RunEvaluation> evaluations = EvaluationsOf(runs_.at(id));
  std::map<TaskId, std::map<std::string, int64_t>> counts;
  std::map<TaskId, std::vector<size_t>> correct;
  for (size_t i = 0; i < evaluations.size(); ++i) {
    const Outcome& outcome = evaluations[i].turn.judged->evaluation.outcome;
    ++counts[evaluations[i].plan.task][OutcomeName(outcome)];
    if (IsCorrect(outcome)) correct[evaluations[i].plan.task].push_back(i);
  }
  std::map<TaskId, std::vector<Finalist>> finalists;
  for (const auto& [number, job] : jobs_) {
    const auto* plan = std::get_if<EvaluationPlan>(&job.added.plan);
    if (plan == nullptr || plan->body.finalist_of != id) continue;
    Finalist finalist{plan->body.candidates.at(0), {}};
    if (const auto judged = job.evaluations.find(0); judged != job.evaluations.end())
      finalist.confirmation = judged->second;
    finalists[job.added.task->task.id].push_back(std::move(finalist));
  }
  BestTable table{id, {}};
  const auto speedup = [&](size_t i) {
    return SpeedupOf(evaluations[i].turn.judged->evaluation.outcome);
  };
  const auto& ask = std::get<GetBest>(query.call.request);
  if (ask.if_confirmed && finalists.empty()) return table;
  for (const auto& [task, outcomes] : counts) {
    if (task <= ask.after || (ask.task != TaskId() && task != ask.task)) continue;
    table.more = ask.count > 0 && table.rows.size() == ask.count;
    if (table.more) break;
    BestRow row{.task = task};
    if (const auto of = runs_.at(id).ReadTask(task)) row.starter = of->starter;
    for (const auto& [outcome, count] : outcomes) row.outcomes.push_back({outcome, count});
    std::vector<size_t>& best = correct[task];
    std::stable_sort(best.begin(), best.end(),
                     [&](size_t a, size_t b) { return speedup(a) > speedup(b); });
    BestOfTask choice(finalists[task], row);
    for (const size_t i : best)
      if (const TurnView& turn = evaluations[i].turn;
          choice.Offer(CandidateOf(*turn.generation), turn.judged->evaluation, i + 1))
        break;
    if (query.lists_improvements) {
      std::vector<const TurnView*> turns;
      std::vector<double> speedups;
      for (size_t i = 0; i < evaluations.size(); ++i) {
        if (evaluations[i].plan.task != task) continue;
        turns.push_back(&evaluations[i].turn);
        speedups.push_back(speedup(i));
      }
      AddImprovements(
          speedups, finalists[task], [&](size_t i) { return CandidateOf(*turns[i]->generation); },
          row);
    }
    table.rows.push_back(std::move(row));
  }
  return table;
}

ClientReply StoreImage::HistoryOf(const QueryStore& query) const {
  History history;
  history.status = query.status;
  history.spec = query.settings;
  const StoredRun& run = runs_.at(query.status.run);
  const auto& ask = std::get<GetHistory>(query.call.request);
  history.first = ask.first;
  const std::vector<RunEvaluation> all = EvaluationsOf(run);
  const size_t end = ask.count == 0 ? all.size() : std::min(all.size(), ask.first + ask.count);
  for (size_t i = ask.first; i < end; ++i) {
    const RunEvaluation& found = all[i];
    const Judged& judged = *found.turn.judged;
    history.evaluations.push_back(
        {found.plan.task, OutcomeName(judged.evaluation.outcome),
         SpeedupOf(judged.evaluation.outcome), judged.reward,
         OldestVersion(*found.turn.generation).step, found.number, judged.reward_version,
         found.plan.id.group, found.plan.id.episode, SpeedupOverCompile(judged.evaluation.outcome),
         IsCompileTimeout(judged.evaluation.outcome)});
  }
  if (ask.first > 0) return history;
  for (const auto& [version, checkpoint] : run.checkpoints)
    history.steps.push_back(checkpoint.report);
  for (const ValidationRound& round : run.validations)
    if (round.state == ValidationState::kComplete) history.validations.push_back(round);
  return history;
}

ClientReply StoreImage::EvaluationOf(const GetEvaluation& ask) const {
  const StoredRun& run = runs_.at(ask.run);
  const std::vector<RunEvaluation> evaluations = EvaluationsOf(run);
  if (ask.number == 0 || ask.number > evaluations.size()) return NoEvaluation(ask);
  const RunEvaluation& found = evaluations[ask.number - 1];
  JudgedCandidate judged{found.turn.judged->evaluation, CandidateOf(*found.turn.generation), {}};
  if (const auto task = run.ReadTask(found.plan.task)) judged.task = *task;
  const auto& [job, place] = run.evaluations[ask.number - 1];
  const auto step = [&](int64_t at) { return jobs_.at(job).steps[static_cast<size_t>(at)]; };
  (void)ReadCalls(place, step, judged);  // `step` cannot fail.
  judged.generation = *GenerationFor(place, step);
  return judged;
}

ClientReply StoreImage::SamplesOf(const GetValidationSamples& ask, bool from_core) const {
  const StoredRun& run = runs_.at(ask.run);
  const auto round = std::ranges::find(run.validations, ask.round, &ValidationRound::number);
  if (round == run.validations.end() || !ServesSamples(*round, ask, from_core))
    return NoCompleteRound(ask);
  ValidationSamples page;
  if (!ask.task.value().empty()) {
    page.task = run.ReadTask(ask.task);
    if (!page.task) return NoSuchTask(ask);
  }
  if (round->state == ValidationState::kComplete && !round->estimates) return page;
  uint64_t matches = 0;
  size_t bytes = 0;
  for (const auto& [turn, stored] : run.samples) {
    if (RoundOfGroup(stored.sample.group) != ask.round) continue;
    if ((page.task && stored.sample.task != ask.task) || matches++ < ask.first) continue;
    page.more = page.samples.size() == SamplesPerPage(ask) || bytes >= kMaxSamplePageBytes;
    if (page.more) break;
    page.samples.push_back(stored.sample);
    const auto* written = std::get_if<Generation>(&jobs_.at(stored.job).steps[stored.step - 1]);
    if (page.task && written != nullptr) page.samples.back().candidate = CandidateOf(*written);
    bytes += page.samples.back().candidate.size();
  }
  return page;
}

ClientReply StoreImage::TrainingSamplesOf(const GetTrainingSamples& ask, RunState state) const {
  if (auto refusal = CheckSampleFilter(ask)) return *std::move(refusal);
  const StoredRun& run = runs_.at(ask.run);
  std::vector<const TrajectoryAccepted*> episodes;
  for (const auto& [id, accepted] : run.trajectories) episodes.push_back(&accepted);
  if (ask.newest_first) std::ranges::reverse(episodes);
  SamplePager pager(ask);
  for (const TrajectoryAccepted* accepted : episodes) {
    const StoredJob& job = jobs_.at(accepted->job);
    const auto& plan = std::get<EpisodePlan>(job.added.plan);
    TrainingSample sample{.group = plan.id.group,
                          .episode = plan.id.episode,
                          .task = plan.task,
                          .sampled_step = Summarize(accepted->trajectory).oldest.step,
                          .turns = EvaluatedTurns(job.steps)};
    const LedgerEntry* entry =
        accepted->publish_seq ? &run.ledger.at(*accepted->publish_seq) : nullptr;
    SetFate(entry, state, sample);
    if (entry != nullptr && entry->fate && run.checkpoints.contains(entry->by))
      AddStepReport(run.checkpoints.at(entry->by), sample);
    if (!pager.Wants(sample)) continue;
    if (ask.conversations) {
      ConversationWriter writer(sample);
      for (const Step& step : job.steps) writer.Add(step);
    }
    pager.Add(std::move(sample));
  }
  return pager.Take();
}

ClientReply StoreImage::JobOf(const QueryStore& query) const {
  const auto& ask = std::get<GetJob>(query.call.request);
  const JobId id = ask.job;
  const auto found = jobs_.find(id);
  if (found == jobs_.end()) return NoJob(id);
  const StoredJob& job = found->second;
  const auto* episode = std::get_if<EpisodePlan>(&job.added.plan);
  const auto* list = std::get_if<EvaluationPlan>(&job.added.plan);
  const auto run = runs_.find(episode != nullptr ? episode->id.run : list->body.finalist_of);
  if (!TenantSees(query.tenant,
                  run != runs_.end() ? run->second.added.spec.claim : list->body.claim))
    return NoJob(id);
  JobStatus status;
  status.job = id;
  status.state = query.job_state.empty() ? ToString(job.changed.state) : query.job_state;
  status.problem = query.job_state.empty() ? job.changed.problem : query.job_problem;
  status.waits = query.job_waits;
  status.worker = query.job_worker;
  status.failed.assign(
      job.failed.end() - static_cast<long>(std::min(job.failed.size(), kMostFailed)),
      job.failed.end());
  if (const auto* plan = std::get_if<EvaluationPlan>(&job.added.plan)) {
    status.device = plan->device;
    if (ask.with_list) {
      status.list = plan->body;
      status.list->task = job.added.task->task;
    }
    status.results.resize(plan->body.candidates.size());
    for (const auto& [index, evaluation] : job.evaluations) status.results[index] = {evaluation};
  }
  return status;
}

ClientReply StoreImage::EndedJobsOf(const ListJobs& ask, const std::string& tenant) const {
  EndedJobs page(ask);
  for (const auto& [id, job] : jobs_) {
    const auto* plan = std::get_if<EvaluationPlan>(&job.added.plan);
    if (plan != nullptr && !plan->key.empty() && job.changed.state >= JobState::kFinished &&
        TenantSees(tenant, plan->body.claim))
      page.Offer(id, plan->key);
  }
  return *page.Read([&](const GetJob& job) { return JobOf({.call = {.request = job}}); });
}

ClientReply StoreImage::LeaderboardOf(const GetLeaderboard& ask, const std::string& tenant) const {
  Leaderboard found;
  for (const Board& one : confirmed_ | std::views::reverse) {
    const std::string& task = one.task.id.value();
    if (!ask.task.empty() && task != ask.task && !task.ends_with("/" + ask.task)) continue;
    if (!TenantSees(tenant, one.kernels.at(0))) continue;
    const auto known = std::ranges::find_if(
        found.boards, [&](const Board& board) { return KeyOf(board) == KeyOf(one); });
    if (known == found.boards.end())
      found.boards.push_back(one);
    else
      known->kernels.insert(known->kernels.begin(), one.kernels[0]);
  }
  for (; found.boards.size() > kMostBoards; ++found.left_out) found.boards.pop_back();
  for (Board& board : found.boards) Rank(board, ask.task.empty());
  return found;
}

}  // namespace warpsmith
