#include "tests/simulation/disk.h"

#include "common/model/runs/claim.h"

namespace warpsmith::sim {

void Durable::Learn(const Record& record) {
  if (const auto* run = std::get_if<RunAdded>(&record)) runs[run->run] = run->spec;
  if (const auto* run = std::get_if<RunChanged>(&record))
    if (run->state != RunState::kRunning && run->state != RunState::kFinishing)
      ended_runs.insert(run->run);
  if (const auto* run = std::get_if<RunChanged>(&record))
    if (run->state == RunState::kComplete) complete_runs.insert(run->run);
  if (const auto* job = std::get_if<JobAdded>(&record)) {
    jobs.insert(job->job);
    plans[job->job] = job->plan;
  }
  if (const auto* job = std::get_if<JobChanged>(&record)) {
    if (job->state == JobState::kLeased) granted.insert({job->job, job->attempt});
    if (job->state == JobState::kFinished) finished_jobs[job->job] = job->masked_evaluations;
    if (job->state == JobState::kFinished || job->state == JobState::kCancelled)
      ended_jobs.insert(job->job);
  }
  if (const auto* accepted = std::get_if<StepsAccepted>(&record))
    for (const Step& step : accepted->steps) Count(step, steps[accepted->job]);
  if (const auto* trajectory = std::get_if<TrajectoryAccepted>(&record)) {
    trajectories.insert(trajectory->trajectory.id);
    ++trajectories_of[trajectory->trajectory.id.run];
  }
  if (const auto* evaluation = std::get_if<EvaluationAccepted>(&record))
    evaluations.insert({evaluation->job, evaluation->index});
  // Of lists that somebody submitted, only these are stored without a verdict.
  if (const auto* evaluation = std::get_if<EvaluationAccepted>(&record))
    if (IsInfrastructure(evaluation->evaluation.outcome) &&
        !std::get<EvaluationPlan>(plans.at(evaluation->job)).key.empty())
      quarantined.insert({evaluation->job, evaluation->index});
  if (const auto* kernel = std::get_if<KernelConfirmed>(&record))
    if (const RankedKernel& it = kernel->board.kernels.at(0); !(it.speedup > 0))
      refuted.insert(it.candidate);
  if (const auto* learner = std::get_if<LearnerRegistered>(&record)) {
    incarnations.insert(learner->incarnation);
    learners[learner->peer] = learner->incarnation;
  }
  if (const auto* learner = std::get_if<LearnerTookOver>(&record))
    newest_learner = std::max(newest_learner, learner->incarnation);
  if (const auto* checkpoint = std::get_if<CheckpointRecorded>(&record))
    checkpoints.insert({checkpoint->checkpoint.run, checkpoint->checkpoint.version});
  if (const auto* change = std::get_if<ValidationChanged>(&record))
    validations[change->run][change->round.number] = change->round;
  LearnRewardModels(record);
}

void Durable::LearnRewardModels(const Record& record) {
  const auto add = [&](const std::string& group, const Evaluation& evaluation) {
    if (IsRewarded(evaluation.outcome)) reward_models[group].insert(evaluation.device.name);
  };
  if (const auto* pin = std::get_if<DeviceModelPinned>(&record)) removed_pins += pin->model.empty();
  if (const auto* accepted = std::get_if<StepsAccepted>(&record))
    for (const Step& step : accepted->steps)
      if (const auto* judged = std::get_if<Judged>(&step))
        add("the group of episode " + ToString(TrajectoryId{accepted->id.run, accepted->id.group}),
            judged->evaluation);
  const auto* result = std::get_if<EvaluationAccepted>(&record);
  if (result == nullptr) return;
  add("job " + std::to_string(result->job.value()), result->evaluation);
  // All submitted jobs have the same task.
  if (const auto& plan = std::get<EvaluationPlan>(plans.at(result->job)); !plan.key.empty())
    add("tenant " + TenantOf(plan.body.claim) + " " + plan.body.claim.needs.architecture +
            " after " + std::to_string(removed_pins) + " removed pins",
        result->evaluation);
}

void Disk::Write(StoreRecords batch) {
  waiting_.push_back(std::move(batch));
  if (!busy_ && !full_) Begin();
}

void Disk::Begin() {
  busy_ = true;
  const size_t batches = waiting_.size();  // one transaction for all that is there
  const Duration sync = std::chrono::microseconds(500 + random_.Below(10'000));
  clockwork_.After(std::max(sync, stalled_until_ - clockwork_.now()),
                   [this, batches, life = life_] {
                     if (life != life_) return;
                     busy_ = false;
                     if (full_) return;  // it filled up meanwhile: tried again when there is room
                     Commit(batches);
                     if (!waiting_.empty()) Begin();
                   });
}

void Disk::Commit(size_t batches) {
  uint64_t last = 0;
  for (size_t i = 0; i < batches; ++i) {
    image.Apply(waiting_.front().records);
    for (const Record& record : waiting_.front().records) durable.Learn(record);
    ++durable.batches;
    last = waiting_.front().batch;
    waiting_.pop_front();
  }
  // The word of it takes its own time: a crash can come between.
  clockwork_.After(std::chrono::microseconds(random_.Below(2000)), [this, last, life = life_] {
    if (life == life_) stored(Stored{last});
  });
}

void Disk::Full(bool full) {
  if (full == full_) return;
  full_ = full;
  if (health) health({!full, full ? "disk full" : ""});
  if (!full && !busy_ && !waiting_.empty()) Begin();
}

void Disk::Crash() {
  if (busy_ && !full_ && random_.Chance(0.5)) {
    const size_t batches = random_.Below(waiting_.size() + 1);
    if (batches > 0) Commit(batches);
  }
  ++life_;
  waiting_.clear();
  busy_ = false;
  stored = nullptr;
  health = nullptr;
}

}  // namespace warpsmith::sim
