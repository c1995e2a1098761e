#include "tests/simulation/invariants.h"

#include <algorithm>

#include "common/model/outcomes/outcome.h"
#include "common/model/runs/policy_kind.h"

namespace warpsmith::sim {

namespace {

// Training episodes that the live jobs of a run lack.
int64_t Missing(const Coordinator& core, RunId run) {
  int64_t missing = 0;
  for (JobId id : core.jobs().OfRun(run))
    if (const Job& job = *core.jobs().Find(id); !IsValidationGroup(job.episode()->id.group))
      missing += job.missing;
  return missing;
}

}  // namespace

void Invariants::Admitted(const Coordinator& core, const TrainingRun& run) {
  if (!run.learns()) return;
  const Algorithm& algorithm = run.spec().algorithm;
  LiveGroups live;
  for (JobId job : core.jobs().OfRun(run.id())) ++live[core.jobs().Find(job)->episode()->id.group];
  const int64_t ahead =
      Missing(core, run.id()) + run.ledger.Usable(run.line, algorithm.staleness, live).all;
  // One above: the smallest group is of two.
  Check(ahead <= (int64_t{algorithm.staleness} + 1) * algorithm.batch_episodes + 1,
        "no episode is admitted that would be too old when its batch is cut");
}

void Invariants::AfterStep(const Coordinator& core, TimePoint now, const Effects& effects) {
  LeasesMovedByRight(core, now);
  SharedByRule(core, now);
  permissions_.AfterStep(core, effects);
  attempts_.AfterStep(core, now, leases_, effects);
  Check(core.jobs().Audit(), "submitted = queued + leased + finished + cancelled, job by job");
  Check(core.conservation_error() == 0, "no trajectory is consumed twice");
  Check(core.leases().size() == static_cast<size_t>(core.jobs().counts().leased),
        "a leased job has one lease, and no other has any");
  for (const Effect& effect : effects) {
    Promised(core, effect);
    const auto* store = std::get_if<StoreRecords>(&effect);
    if (store == nullptr) continue;
    unstored_[store->batch] = now;
    for (const Record& record : store->records) {
      Check(!only_replaced_ || !(std::holds_alternative<CheckpointRecorded>(record) ||
                                 std::holds_alternative<TrajectoryConsumed>(record)),
            "what a learner says that was replaced changes nothing");
      if (const auto* steps = std::get_if<StepsAccepted>(&record)) Written(core, *steps);
      if (const auto* result = std::get_if<EvaluationAccepted>(&record)) {
        const Job* job = core.jobs().Find(result->job);
        const auto* trouble = std::get_if<Infrastructure>(&result->evaluation.outcome);
        Check(trouble == nullptr || job == nullptr || job->finalist_of() != RunId{} ||
                  trouble->detail.starts_with("in quarantine"),
              "trouble of a machine is nobody's verdict");
      }
      const auto* added = std::get_if<JobAdded>(&record);
      const auto* episode = added == nullptr ? nullptr : std::get_if<EpisodePlan>(&added->plan);
      if (episode != nullptr && !IsValidationGroup(episode->id.group))
        Admitted(core, core.runs().at(episode->id.run));
    }
  }
  Check(!owes_status_, "a store that is full or late keeps nobody from learning that");
  for (const auto& [id, run] : core.runs()) {
    Check(run.Status().admitted_evaluations <= run.spec().budget_evaluations,
          "a budget is never overdrawn");
    Check(run.running_episodes() == Missing(core, id),
          "the episodes that a run counts as running are those that its jobs lack");
  }
}

void Invariants::EveryPartHasAResult() {
  const Durable& durable = disk_.durable;
  for (const auto& [id, masked] : durable.finished_jobs) {
    int64_t parts = 0, done = 0;
    if (const auto* episode = std::get_if<EpisodePlan>(&durable.plans.at(id))) {
      parts = episode->turns;
      const auto steps = durable.steps.find(id);
      if (durable.trajectories.contains(episode->id))
        done = parts;
      else if (steps != durable.steps.end())
        done = steps->second.evaluations;
    } else {
      const auto& plan = std::get<EvaluationPlan>(durable.plans.at(id));
      parts = static_cast<int64_t>(plan.body.candidates.size());
      for (uint32_t i = 0; i < parts; ++i) done += durable.evaluations.contains({id, i});
    }
    Check(done + masked == parts, "job " + std::to_string(id.value()) +
                                      " is finished, and some part of it is neither stored nor "
                                      "counted as masked");
  }
}

void Invariants::EveryBestIsConfirmedOrSaysWhyNot() {
  for (const RunId run : disk_.durable.complete_runs) {
    QueryStore query{{}, {1, GetBest{run}}, {}, "", ""};
    query.status.run = run;
    query.lists_improvements = ContinuesFromArchive(PolicyOf(disk_.durable.runs.at(run)));
    const BestTable best = std::get<BestTable>(disk_.image.Query(query));
    for (const BestRow& row : best.rows) {
      const std::string what = "run " + std::to_string(run.value()) + ", " + row.task.value();
      Check(row.candidate.empty() || row.confirmation,
            what + ": the best kernel was not judged again, and nobody says why");
      for (const Improvement& step : row.improvements)
        Check(step.unconfirmed.empty(), what + ": a step to the best kernel was not judged again");
      Check(!row.confirmation || row.confirmation->depth >= Depth::kMeasure,
            what + ": the confirmation is no deeper than the first");
      if (!row.confirmation || !(SpeedupOf(row.confirmation->outcome) > 0) ||
          disk_.durable.refuted.contains(row.candidate))
        continue;
      const QueryStore ask{{}, {1, GetLeaderboard{row.task.value()}}, {}, "", ""};
      const Leaderboard found = std::get<Leaderboard>(disk_.image.Query(ask));
      const auto has_it_once_per_tenant = [&](const Board& board) {
        std::set<std::string> tenants;
        for (const RankedKernel& one : board.kernels)
          if (one.candidate == row.candidate && !tenants.insert(one.tenant).second) return false;
        return board.kernels.size() >= 10 || !tenants.empty();
      };
      Check(std::ranges::any_of(found.boards, has_it_once_per_tenant),
            what + ": a confirmed kernel is not on the leaderboard");
    }
  }
}

void Invariants::EveryGroupHasOneDeviceModel() {
  for (const auto& [group, models] : disk_.durable.reward_models)
    Check(models.size() == 1, group + ": its rewards come from several device models");
}

void Invariants::Promised(const Coordinator& core, const Effect& effect) {
  const Durable& durable = disk_.durable;
  if (const auto* send = std::get_if<SendWorker>(&effect)) {
    const bool to_imp = send->worker.value().starts_with(kImpHost);
    if (const auto* ack = std::get_if<AckSteps>(&send->message); ack && !to_imp) {
      const auto steps = durable.steps.find(ack->job);
      const uint32_t known = steps == durable.steps.end() ? 0 : steps->second.steps;
      Check((ack->next <= known && !ack->ended) || durable.ended_jobs.contains(ack->job) ||
                core.jobs().Find(ack->job) == nullptr,
            "steps are acknowledged only when they, or their episode's end, are durable");
    }
    if (const auto* ack = std::get_if<AckEvaluation>(&send->message); ack && !to_imp)
      for (uint32_t index = ack->index; index <= ack->index + ack->following; ++index)
        Check(durable.evaluations.contains({ack->job, index}) ||
                  durable.ended_jobs.contains(ack->job) || unjudged_.contains({ack->job, index}),
              "an evaluation is acknowledged only when it, or its job's end, is durable");
    if (const auto* welcome = std::get_if<WelcomeWorker>(&send->message))
      for (const HeldLease& adopted : welcome->adopted) {
        const Lease* lease = core.leases().Find(adopted.job);
        const bool its_own =
            lease != nullptr && lease->fence == adopted.fence && lease->worker == send->worker;
        // What came right after the registration may have ended it again.
        Check(its_own || all_may_end_ || may_end_.contains(adopted.job),
              "what a worker hears to be adopted is its own lease");
      }
    if (const auto* assign = std::get_if<AssignJob>(&send->message)) {
      Check(durable.granted.contains({assign->job, assign->fence.attempt}),
            "a grant is sent only when it is durable");
      Check(fences_.insert({assign->job, assign->fence}).second, "a fence is given once");
      Check(!leaving_.contains(send->worker), "who leaves gets nothing new");
      const auto* episode = std::get_if<EpisodeJob>(&assign->body);
      if (episode != nullptr) {
        const TrainingRun& run = core.runs().at(episode->id.run);
        Check(!run.learns() || learner_spoke_ || episode->min_version == run.line.required(),
              "an episode names the least version of the weights that may write it");
        least_[{assign->job, assign->fence.attempt}] = episode->min_version;
      }
      const auto steps = durable.steps.find(assign->job);
      if (episode != nullptr)
        Check(episode->done == (steps == durable.steps.end() ? EpisodeSummary{} : steps->second),
              "an episode goes on after its last durable step");
    }
  }
  if (const auto* send = std::get_if<SendLearner>(&effect)) {
    if (const auto* ack = std::get_if<AckCheckpoint>(&send->message))
      Check(durable.checkpoints.contains({ack->run, ack->version}) ||
                durable.ended_runs.contains(ack->run),
            "a checkpoint is acknowledged only when its marks are durable");
    if (const auto* verdict = std::get_if<WeightsValidated>(&send->message))
      VerdictIsDurable(*verdict);
    if (const auto* close = std::get_if<CloseRun>(&send->message))
      Check(disk_.image.Stream(close->run, 0, close->end_seq + 1).size() == close->end_seq,
            "a run is closed at the end of its stream");
    if (const auto* groups = std::get_if<OpenGroups>(&send->message))
      Check(durable.ended_runs.contains(groups->run) ||
                disk_.image.LedgerOf(groups->run).size() >= groups->end_seq,
            "the end of a group is reported only when its trajectories are durable");
    if (const auto* welcome = std::get_if<WelcomeLearner>(&send->message))
      Check(durable.incarnations.contains(welcome->incarnation),
            "an incarnation is durable before its learner hears of it");
  }
  const auto told = [&](JobId job, const std::string& state) {
    const bool ended = state == "finished" || state == "cancelled";
    Check(!ended || durable.ended_jobs.contains(job),
          "job " + std::to_string(job.value()) + ": its end is told only when it is durable");
  };
  if (const auto* query = std::get_if<QueryStore>(&effect))
    if (const auto* ask = std::get_if<GetJob>(&query->call.request))
      told(ask->job, query->job_state);
  if (const auto* answer = std::get_if<AnswerClient>(&effect)) {
    if (const auto* job = std::get_if<JobStatus>(&answer->answer.reply)) told(job->job, job->state);
    if (const auto* run = std::get_if<RunAccepted>(&answer->answer.reply))
      Check(durable.runs.contains(run->run), "a run is accepted only when it is durable");
    if (const auto* job = std::get_if<JobAccepted>(&answer->answer.reply))
      Check(durable.jobs.contains(job->job), "a job is accepted only when it is durable");
    if (const auto* run = std::get_if<RunStatus>(&answer->answer.reply)) Told(*run);
    if (const auto* cluster = std::get_if<ClusterStatus>(&answer->answer.reply)) {
      for (const RunStatus& run : cluster->runs) Told(run);
      if (!cluster->problem.empty()) owes_status_ = false;
    }
  }
  if (const auto* extend = std::get_if<ExtendStream>(&effect))
    Check(disk_.image.Stream(extend->run, extend->end - 1, 1).size() == 1,
          "a trajectory is published only when it is durable");
}

void Invariants::Written(const Coordinator& core, const StepsAccepted& accepted) {
  if (IsValidationGroup(accepted.id.group)) SampledFromItsRound(core, accepted);
  const Job* job = core.jobs().Find(accepted.job);
  const auto least = least_.find({accepted.job, job == nullptr ? 0 : job->attempt});
  if (least == least_.end()) return;
  for (const Step& step : accepted.steps)
    if (const auto* move = std::get_if<Generation>(&step))
      Check(OldestVersion(*move) >= least->second,
            "episode " + ToString(accepted.id) + ": written with older weights than it asks for");
}

void Invariants::Told(const RunStatus& status) {
  const Durable& durable = disk_.durable;
  const std::string name = "run " + std::to_string(status.run.value()) + ": ";
  const bool ended = status.state != RunState::kRunning && status.state != RunState::kFinishing;
  Check(!ended || durable.ended_runs.contains(status.run),
        name + "its end is told only when it is durable");
  if (!store_writes_) return;  // people must be able to learn that
  const auto accepted = durable.trajectories_of.find(status.run);
  Check(status.trajectories_accepted <=
            (accepted == durable.trajectories_of.end() ? 0 : accepted->second),
        name + "an episode is counted for people only when it is durable");
}

void Invariants::Loaded(const WorkerId& worker, RunId run, const PolicyVersion& version) {
  PolicyVersion& last = loaded_[{worker, run}];
  Check(version >= last, "a worker's weights never go back");
  last = version;
}

void Invariants::Trained(const Trajectory& trajectory) {
  Check(!trajectory.task.value().starts_with("unseen/"),
        "episode " + ToString(trajectory.id) + " of a validation task is trained on");
  Check(trajectory.steps == disk_.image.Steps({trajectory.id, 0}, kMaxSteps).steps,
        "episode " + ToString(trajectory.id) + " is trained on other steps than were accepted");
}

void Invariants::Accepted(const std::string& key, RunId run) {
  Check(keys_.emplace(key, run).first->second == run, "a key names one run for ever");
}

}  // namespace warpsmith::sim
