// The choice of the next job: for each worker with room, the queue whose turn it is (shares.h), and
// in it the oldest job that this worker may try. placement.h chooses among a run's episodes.
// A run's queue grows by a group only when somebody is there to take it.
#include "coordinator/core/dispatch.h"

#include <algorithm>
#include <functional>

#include "common/base/check.h"
#include "common/model/devices/device_kind.h"
#include "common/model/runs/policy_kind.h"
#include "coordinator/core/required_parts.h"
#include "coordinator/core/step_limits.h"

namespace warpsmith {
namespace {

// Tenants and runs come and go: their queues are forgotten when there are more than that.
constexpr size_t kFewQueues = 1024;

}  // namespace

void Dispatcher::Dispatch(TimePoint now) {
  state_.jobs.Ripen(now);
  if (!outbox_.WhyNoAdmission().empty()) return;
  for (const Credit credit : kCredits) Fill(now, credit);
}

void Dispatcher::Fill(TimePoint now, Credit credit) {
  const auto has_work = [&] {
    Rank();
    return state_.shares.HasWork(credit);
  };
  const auto listens = [&](const Worker& worker) {
    return !worker.leaving && !state_.workers.torpid(worker, now);
  };
  // Whoever holds the fewest jobs a device is next, since it begins a new one soonest.
  const auto load = [&](const Worker& worker) -> std::optional<double> {
    if (!listens(worker) || !eligibility_.HasRoom(worker, credit)) return std::nullopt;
    const size_t closed = std::min(worker.closed.size(), worker.offer.devices.size());
    const size_t devices = std::max<size_t>(worker.offer.devices.size() - closed, 1);
    return static_cast<double>(state_.leases.Count(worker.id)) / static_cast<double>(devices);
  };
  const auto look = [&](Worker& worker) {
    if (!has_work()) return Vacancies::Look::kAllGiven;
    ++looks_;
    return listens(worker) ? AssignOne(now, worker, credit) : Vacancies::Look::kPassed;
  };
  // What one has taken may have opened something for those who were passed over.
  for (bool took = true; took && has_work();)
    took = state_.vacancies.Round(credit, std::cref(load), std::cref(look));
}

// Queues that have changed since the last time take their new places.
void Dispatcher::Rank() {
  for (const JobQueue* queue : state_.jobs.TakeChanged()) {
    const JobQueueKey& key = queue->key;
    if (key.run != RunId{} && !state_.runs.contains(key.run)) continue;  // deleted since
    Shares::Queue share{key.claim, queue->needs(), queue->leased, !queue->ready.empty()};
    if (key.run != RunId{}) {
      const TrainingRun& run = state_.runs.at(key.run);
      share.claim = run.claim();
      if (key.kinds.empty()) {
        share.needs = run.needs();
        share.open = run.samples() && !run.awaits_servers_of;  // it may have a group to begin
      }
      share.open = share.open && !run.paused();
    }
    state_.shares.Set(queue->number, std::move(share));
  }
  if (state_.jobs.queues() < sweep_queues_at_) return;
  const auto begins_more = [&](RunId run) { return state_.live.contains(run); };
  for (const uint64_t number : state_.jobs.DropIdleQueues(begins_more))
    state_.shares.Forget(number);
  sweep_queues_at_ = 2 * state_.jobs.queues() + kFewQueues;
}

Vacancies::Look Dispatcher::AssignOne(TimePoint now, Worker& worker, Credit credit) {
  // The same for all workers of a sort.
  const auto takes = [&](const Needs& needs) {
    if (credit == Credit::kSampling && needs.policy != kTrainedLlm) return false;
    if (needs.policy.empty()) return eligibility_.KindFor(needs, worker).has_value();
    if (!worker.Can(needs.policy) || !eligibility_.KindFor(needs, worker)) return false;
    if (needs.kinds.size() == 1) return true;
    const auto kind = state_.workers.FirstKind(needs.policy, needs.kinds, needs.filter);
    return kind && worker.Has(needs.Wish(*kind));
  };
  bool for_another = false;
  const auto offer = [&](uint64_t number) {
    const JobQueue& queue = state_.jobs.QueueAt(number);
    const auto answer = queue.key.kinds.empty()
                            ? AssignFromRun(now, worker, state_.runs.at(queue.key.run), credit)
                            : AssignEvaluation(now, worker, queue, credit);
    for_another |= answer == Shares::Answer::kNotHere;
    return answer;
  };
  if (state_.shares.Serve(credit, std::cref(takes), std::cref(offer)))
    return Vacancies::Look::kTook;
  return for_another ? Vacancies::Look::kPassed : Vacancies::Look::kWrongSort;
}

Shares::Answer Dispatcher::AssignFromRun(TimePoint now, Worker& worker, TrainingRun& run,
                                         Credit credit) {
  if (credit == Credit::kSampling && !run.room()) return Shares::Answer::kNotHere;
  const auto kind = eligibility_.KindFor(run);
  if (!kind || !eligibility_.FreshEnough(now, worker, run)) return Shares::Answer::kNotHere;
  const Vacancy vacancy{now, worker, run, *kind};
  Job* job = placement_.NextEpisode(vacancy);
  auto otherwise = Shares::Answer::kNothing;
  while (job == nullptr && otherwise == Shares::Answer::kNothing) {
    const Admitted admitted = AdmitNextGroup(vacancy, run);
    if (admitted == Admitted::kNoGroup) break;
    if (admitted == Admitted::kNotNow) otherwise = Shares::Answer::kNotHere;
    job = placement_.NextEpisode(vacancy);
  }
  if (job == nullptr) job = placement_.Steal(vacancy);
  if (job == nullptr)
    return state_.jobs.ReadyOf(run.id()).empty() ? otherwise : Shares::Answer::kNotHere;
  const bool is_new_task = !worker.tasks.Contains(job->episode()->task);
  placement_.Taken(vacancy, *job);
  Grant(now, *job, worker, run.Wish(*kind, job->model), credit);
  if (is_new_task && run.trained_model())
    run.verdicts.ExpectPreparation({worker.id, state_.leases.Find(job->id)->device_index});
  return Shares::Answer::kTaken;
}

Dispatcher::Admitted Dispatcher::AdmitNextGroup(const Vacancy& vacancy, TrainingRun& run) {
  if (run.learns() && !state_.redis.ok) return Admitted::kNoGroup;
  if (const auto* talk = state_.learner.FindTalk(run.id()); talk != nullptr && talk->lost)
    return Admitted::kNoGroup;
  const auto plan = run.NextGroup(vacancy.kind);
  if (!plan) return Admitted::kNoGroup;
  const auto task = run.ReadTask(plan->task);
  CHECK(task.has_value(), "a group's task is one of its run's");
  // A round counts all its tasks, so its group is queued even if no worker can take it.
  const bool validates = IsValidationGroup(plan->group);
  if (const MissingPart* missing = TaskPartOfNoWorker(state_, run, *task); missing && !validates) {
    if (AwaitsRegistrations(state_)) return Admitted::kNotNow;
    lifecycle_.SetTaskAside(run, plan->task, SetAsideReason::kMissingPart, DescribeLack(*missing));
    return Admitted::kTryNext;
  }
  Worker* home =
      placement_.ChooseHome(vacancy, *plan, *task, validates ? run.validation.device_model() : "");
  if (home == nullptr && !validates) return Admitted::kNotNow;
  if (!SpendQuota(state_, outbox_, TenantOf(run.claim()), plan->evaluations()))
    return Admitted::kNoGroup;
  AdmitGroup(vacancy, run, *plan, *task, home);
  return Admitted::kTryNext;
}

void Dispatcher::AdmitGroup(const Vacancy& vacancy, TrainingRun& run, const GroupPlan& plan,
                            const Task& task, Worker* home) {
  const TimePoint now = vacancy.now;
  const Worker& worker = home != nullptr ? *home : vacancy.worker;
  const auto index = worker.Device(run.Wish(vacancy.kind), state_.leases.Load(worker.id));
  CHECK(index.has_value(), "a group is admitted for a worker that has a device for it");
  const DeviceFacts& device = worker.offer.devices[static_cast<size_t>(*index)];
  run.Admit(plan, device.kind);
  outbox_.Put(run.Change());
  std::string model = device.name;
  if (IsValidationGroup(plan.group)) {
    model = run.validation.PinDeviceModel(model);
    outbox_.PutAll(run.validation.TakeChanges());
  }
  const TaskPtr shelved = state_.tasks.Put(task);
  run.Hold(shelved);
  for (uint32_t episode = 0; episode < plan.episodes; ++episode) {
    Job& job = state_.jobs.Add(
        EpisodePlan{{run.id(), plan.group, episode}, plan.task, plan.turns, model}, shelved, now);
    outbox_.Put(JobAdded{job.id, *job.plan});
    state_.jobs.SetDeadline(job, now + state_.settings.group_deadline);
    if (home != nullptr) GroupPlacement::Reserve(job, *home);
  }
}

Shares::Answer Dispatcher::AssignEvaluation(TimePoint now, Worker& worker, const JobQueue& queue,
                                            Credit credit) {
  const auto kind = eligibility_.KindFor(queue.needs(), worker);
  if (!kind) return Shares::Answer::kNotHere;
  for (auto next = queue.ready.begin(); next != queue.ready.end();) {
    Job& job = *state_.jobs.Find(*next++);                     // The job may leave the queue.
    if (!eligibility_.MayTry(now, worker, job, *kind)) break;  // nor any other of this queue
    auto wish = eligibility_.WishOf(now, worker, job, *kind);
    if (!wish) continue;
    wish->model = state_.pins.ModelOf(job);
    if (!worker.Has(*wish)) {
      state_.pins.MoveToItsModel(state_.jobs, job);
      continue;
    }
    if (IsComparisonJob(job) &&
        placement_.IsBetterElsewhere({now, worker, state_.runs.at(job.finalist_of()), *kind}, job))
      continue;
    Grant(now, job, worker, *wish, credit);
    return Shares::Answer::kTaken;
  }
  return Shares::Answer::kNotHere;
}

void Dispatcher::Grant(TimePoint now, Job& job, Worker& worker, const DeviceWish& wish,
                       Credit credit) {
  const auto device = worker.Device(wish, state_.leases.Load(worker.id));
  CHECK(device.has_value(), "a job is granted only where its device is");
  state_.jobs.Lease(job);
  const bool bound = state_.pins.Bind(state_.jobs, job, worker.DeviceModel(*device));
  CHECK(bound, "a job is granted only on the device model that it is pinned to");
  const Fence fence{state_.epoch, job.attempt};
  state_.leases.Grant(job.id, fence, worker.id, *device, credit);
  state_.vacancies.Changed(worker);
  job.holder = worker.id;
  // An episode's wait for a verdict starts again, or its new device would seem to lag.
  if (TrainingRun* run = job.episode() ? state_.FindRun(job.episode()->id.run) : nullptr;
      run != nullptr && run->verdicts.contains(job.id))
    run->verdicts.Arrive(now, job.id, {worker.id, *device});
  // What waited for its turn until now has all of its time before it; a later attempt that of one.
  if (job.deadline && !job.promised())
    state_.jobs.SetDeadline(job, job.attempt == 1
                                     ? now + state_.settings.group_deadline
                                     : std::max(*job.deadline, now + state_.settings.job_deadline));
  // A device that has to prove itself gets one at a time.
  if (fleet_.cordons().Find(worker.DeviceKey(*device)) != nullptr) fleet_.CloseDevices(now, worker);
  outbox_.Put(job.Change());
  // The lease's clock starts when the grant is sent: a slow store costs nobody an attempt.
  outbox_.Durably(GrantStored{job.id, fence});
}

void Dispatcher::SendGrant(TimePoint now, const GrantStored& grant) {
  const Lease* lease = state_.leases.Find(grant.job);
  if (lease == nullptr || lease->fence != grant.fence) return;  // ended or moved meanwhile
  state_.leases.Begin(grant.job, grant.fence, now);
  const Job& job = *state_.jobs.Find(grant.job);
  Worker* worker = state_.workers.Find(lease->worker);
  if (worker == nullptr) return;  // silent since: its leases are taken away
  if (worker->leaving || (job.episode() && state_.runs.at(job.episode()->id.run).paused()))
    return lifecycle_.HandBack(now, *state_.jobs.Find(grant.job));
  AssignJob assign{job.id,
                   lease->fence,
                   lease->device_index,
                   state_.settings.lease,
                   state_.settings.job_deadline,
                   {},
                   job.task->number};
  if (const EpisodePlan* episode = job.episode()) {
    // The weights first, so that the worker can pull what the job will wait for.
    notifier_.AnnounceTo(now, *worker, episode->id.run);
    assign.body = BodyOf(job, *episode);
  } else {
    assign.body = BodyOf(job, *job.evaluation());
  }
  outbox_.Emit(SendWorker{worker->id, std::move(assign)});
}

EvaluationJob Dispatcher::BodyOf(const Job& job, const EvaluationPlan& plan) {
  EvaluationJob body = plan.body;
  const std::optional<uint32_t> alone = job.alone();
  for (uint32_t i = 0; i < job.judged.size(); ++i)
    if (job.judged[i] || (alone && i != *alone)) body.leave_out.push_back(i);
  return body;
}

EpisodeJob Dispatcher::BodyOf(const Job& job, const EpisodePlan& plan) const {
  const TrainingRun& run = state_.runs.at(plan.id.run);
  EpisodeJob body;
  body.id = plan.id;
  body.policy = PolicyOf(run.spec());
  body.turns = plan.turns;
  body.reward = run.spec().reward;
  body.reward_formula = run.spec().reward_formula;
  body.seed = SeedOfGroup(run.spec(), plan.id.group);
  if (run.learns()) body.min_version = run.line.required();
  body.slack_steps = run.SlackSteps(plan.id.group);
  if (const ValidationRound* round = run.validation.RunningRoundOf(plan.id.group);
      round != nullptr && ValidatesBesideTraining(run.spec()))
    body.exact_version = round->version;
  body.done = job.done;
  body.baselines = BaselinesOfGroup(run.spec(), plan.id.group);
  Demonstration played = run.DemonstrationOf(plan);
  body.demonstration = std::move(played.candidates);
  body.demonstration_reasoning = std::move(played.reasoning);
  if (!body.demonstration.empty())
    body.turns = std::min(body.turns, static_cast<int32_t>(body.demonstration.size()));
  return body;
}

}  // namespace warpsmith
