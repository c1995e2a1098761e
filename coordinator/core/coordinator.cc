#include "coordinator/core/coordinator.h"

#include <set>

#include "common/base/check.h"
#include "common/model/messages/weight.h"
#include "coordinator/core/core_parts.h"

namespace warpsmith {
namespace {

void RestoreRuns(CoreParts& parts, Snapshot& snapshot) {
  ClusterState& state = parts.state;
  for (RunSnapshot& run : snapshot.runs) {
    const RunId id = run.added.run;
    state.submissions.Remember(run.added.key, id);
    TrainingRun& known = state.runs.emplace(id, TrainingRun(std::move(run))).first->second;
    if (!known.live()) {
      parts.retention.Ended(known);
      continue;
    }
    state.live[id] = &known;
    state.jobs.Touch(id);
    state.room.Hold(id, {}, WeightOf(known.spec()) + known.packs().bytes(), known.spec().claim);
    parts.client_handler.KeepPacksOf(known);
  }
}

void RestoreJobs(CoreParts& parts, Snapshot& snapshot, TimePoint now) {
  ClusterState& state = parts.state;
  std::set<JobId> ended;
  for (const auto& [key, job] : snapshot.evaluation_keys) {
    state.submissions.Remember(key, job);
    ended.insert(job);
  }
  for (const JobSnapshot& stored : snapshot.jobs) ended.erase(stored.added.job);
  for (const JobId list : ended) state.submissions.Ended(list);
  std::map<TaskPtr, TaskPtr> shelved;  // tasks of lists
  for (; !snapshot.jobs.empty(); snapshot.jobs.pop_front()) {
    JobSnapshot& stored = snapshot.jobs.front();
    const JobId id = stored.added.job;
    if (const auto* episode = std::get_if<EpisodePlan>(&stored.added.plan)) {
      TrainingRun& run = state.runs.at(episode->id.run);
      const auto task = run.ReadTask(episode->task);
      CHECK(task.has_value(), "an episode's task is one of its run's");
      run.Resume(*episode);
      state.jobs.SetDeadline(state.jobs.Restore(std::move(stored), state.tasks.Put(*task), now),
                             now + state.settings.group_deadline);
    } else {
      TaskPtr& task = shelved[stored.added.task];
      if (!task) task = state.tasks.Put(stored.added.task->task);
      Job& job = state.jobs.Restore(std::move(stored), task, now);
      const EvaluationPlan& list = *job.evaluation();
      state.room.Hold(job.id, {}, WeightOf(list.body), list.body.claim);
      if (job.finalist_of() != RunId{}) {
        state.runs.at(job.finalist_of()).finals.jobs.insert(job.id);
        state.jobs.SetDeadline(job, now + state.settings.group_deadline);
      } else if (list.deadline_ms > 0) {
        state.jobs.SetDeadline(
            job, now + std::chrono::milliseconds(list.deadline_ms - state.WallMs(now)));
      }
    }
    const Job& job = *state.jobs.Find(id);
    if (!job.holder.value().empty()) state.leases.Remember(job.id, job.holder);
    if (job.state == JobState::kLeased)
      state.leases.Unconfirmed(job.id, Fence{state.epoch, job.attempt}, job.holder, now);
  }
}

void Perform(CoreParts& parts, TimePoint now, AfterStored&& action) {
  ClusterState& state = parts.state;
  if (auto* effect = std::get_if<Effect>(&action)) {
    parts.outbox.Emit(std::move(*effect));
  } else if (auto* grant = std::get_if<GrantStored>(&action)) {
    parts.dispatcher.SendGrant(now, *grant);
  } else if (auto* job = std::get_if<JobEndStored>(&action)) {
    state.jobs.Forget(job->job);
    state.leases.Forget(job->job);
    state.room.Release(job->job);
    state.submissions.Ended(job->job);
  } else if (auto* deletion = std::get_if<RunDeletionStored>(&action)) {
    state.runs.erase(deletion->run);
  } else {
    const RunId run = std::get<RunEndStored>(action).run;
    state.ending.erase(run);
    state.learner.Forget(run);
    state.workers.ForgetRun(run);
    state.room.Release(run);
    if (!state.runs.at(run).learns()) return;
    parts.outbox.Emit(CloseStream{run});
    if (state.learner.alive(now))
      parts.outbox.Emit(SendLearner{state.learner.peer(), ForgetRun{run}});
  }
}

// Passes each event to the part that handles it.
struct EventRouter {
  void operator()(WorkerSaid& event) { parts.worker_handler.On(now, event); }
  void operator()(GrantUnsent& event) { parts.worker_handler.On(now, event); }
  void operator()(LearnerSaid& event) { parts.learner_handler.On(now, event); }
  void operator()(LearnerGone& event) { parts.learner_handler.On(now, event); }
  void operator()(ClientAsked& event) { parts.client_handler.On(now, event); }
  void operator()(StoreHealth& event) { parts.outbox.On(event); }
  void operator()(SafeguardHealth& event) { parts.state.safeguards = std::move(event); }

  void operator()(Stored& event) {
    for (AfterStored& action : parts.outbox.On(event)) Perform(parts, now, std::move(action));
  }

  void operator()(StoreAnswered& event) {
    if (const auto* verdict = std::get_if<RunStatus>(&event.answer.reply))
      return parts.lifecycle.StartRunsChecked(now, *verdict);
    if (TrainingRun* run = parts.comparisons.On(now, event))
      return parts.lifecycle.SettleRun(now, *run);
    if (TrainingRun* run = parts.confirmations.On(now, event)) parts.lifecycle.SettleRun(now, *run);
  }

  void operator()(RedisHealth& event) {
    if (event.ok != parts.state.redis.ok) {
      event.ok ? parts.outbox.Say("redis_recovered", {})
               : parts.outbox.Warn("redis_failed", {{"why", event.problem}});
      parts.state.TouchAll();
    }
    parts.state.redis = std::move(event);
  }

  void operator()(TimePassed&) {
    parts.worker_handler.RemoveDeadWorkers(now);
    parts.worker_handler.ExpireLeases(now);
    parts.dispatcher.Rank();
    parts.lifecycle.GiveUpOverdueJobs(now);
    parts.retention.DeleteOldRuns(now);
    parts.lifecycle.ReviewRuns(now);
    parts.fleet.ForgetOld(now);
  }

  CoreParts& parts;
  TimePoint now;
};

}  // namespace

Coordinator::Coordinator(CoordinatorSettings settings, Snapshot snapshot, TimePoint now)
    : parts_(std::make_unique<CoreParts>(std::move(settings), snapshot, now)),
      state_(parts_->state) {
  parts_->fleet.Restore(snapshot.cordons, now);
  RestoreRuns(*parts_, snapshot);
  RestoreJobs(*parts_, snapshot, now);
}

Coordinator::~Coordinator() = default;

Effects Coordinator::Step(TimePoint now, Event event) { return Step(now, std::span(&event, 1)); }

Effects Coordinator::Step(TimePoint now, std::span<Event> events) {
  CoreParts& parts = *parts_;
  parts.state.now = now;
  parts.state.throughput.Sample(parts.state);
  parts.outbox.Reserve(2 * events.size());  // they are large, and most events bring one or two
  for (Event& event : events) std::visit(EventRouter{parts, now}, event);
  parts.lagging.Review(now);
  parts.fleet.CloseDevices(now);
  parts.dispatcher.Dispatch(now);
  for (DeviceModelPinned& pin : parts.state.pins.TakeChanges()) parts.outbox.Put(std::move(pin));
  for (GpuTimeCounted& total : parts.state.gpu_time.TakeChanges())
    parts.outbox.Put(std::move(total));
  parts.retention.DeleteOldLists();
  parts.dispatcher.Rank();
  for (AfterStored& action : parts.outbox.Flush()) Perform(parts, now, std::move(action));
  CHECK(state_.jobs.counts().error() == 0, "submitted = queued + leased + finished + cancelled");
  return parts.outbox.TakeEffects();
}

std::optional<TimePoint> Coordinator::NextDeadline() const {
  std::optional<TimePoint> next;
  const auto consider = [&](std::optional<TimePoint> when) {
    if (when && (!next || *when < *next)) next = when;
  };
  consider(state_.jobs.NextDeadline());
  consider(state_.leases.NextDeadline());
  consider(parts_->worker_handler.silence_due());
  consider(state_.pins.NextDeadline());
  consider(parts_->retention.NextRunToDelete());
  consider(parts_->fleet.cordons().NextDeadline(state_.now));
  consider(parts_->lifecycle.NextReview());
  return next;
}

const Cordons& Coordinator::cordons() const { return parts_->fleet.cordons(); }

uint64_t Coordinator::looks() const { return parts_->dispatcher.looks(); }

uint64_t Coordinator::results_deferred() const { return parts_->outbox.results_deferred(); }

int64_t Coordinator::conservation_error() const { return parts_->reporter.conservation_error(); }

ClusterStatus Coordinator::Cluster(TimePoint now) const { return parts_->reporter.Cluster(now); }

std::vector<Wait> Coordinator::WaitsOf(TimePoint now, const TrainingRun& run) const {
  return parts_->waits.WaitsOf(now, run);
}

std::vector<Wait> Coordinator::WaitsOf(TimePoint now, const Job& job) const {
  return parts_->waits.WaitsOf(now, job);
}

int64_t Coordinator::Demand(TimePoint now, DeviceKind kind) const {
  return parts_->waits.Demand(now, kind);
}

}  // namespace warpsmith
