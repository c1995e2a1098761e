// The choice of the next job: for each worker with room, the queue whose turn it is (shares.h), and
// in it the oldest job that this worker may try, or one near it whose task the worker has at hand.
// A run's queue grows by a group only when somebody is there to take it.
#include <algorithm>

#include "common/base/check.h"
#include "common/model/baselines.h"
#include "common/model/device_kind.h"
#include "common/model/earlier_release.h"
#include "coordinator/core/coordinator.h"

namespace warpsmith {

namespace {

// How far behind the oldest job one may be that is taken first because its task is at hand. No
// group is admitted while others wait, so the oldest is passed over for one group's time at most.
constexpr int kWarmWindow = 64;

// Tenants and runs come and go: their queues are forgotten when there are more than that.
constexpr size_t kFewQueues = 1024;

}  // namespace

bool Coordinator::StoreLags() const {
  return !store_.ok ||
         (!waiting_.empty() && now_ - waiting_.front().since >= settings_.max_unstored_age);
}

bool Coordinator::StoreStands() const {
  return !store_.ok || (StoreLags() && now_ - std::max(waiting_.front().since, stored_at_) >=
                                           settings_.max_store_silence);
}

std::string Coordinator::WhyNoAdmission() const {
  if (!store_.ok) return "the store cannot write: " + store_.problem;
  if (StoreLags() || TooMuchUnstored())
    return "the store's disk cannot keep up with incoming results";
  return "";
}

void Coordinator::Dispatch(TimePoint now) {
  jobs_.Ripen(now);
  if (!WhyNoAdmission().empty()) return;
  for (const Credit credit : kCredits) Fill(now, credit);
}

bool Coordinator::HasRoom(const Worker& worker, Credit credit) const {
  return leases_.Count(worker.id, credit) < worker.credits(credit);
}

bool Coordinator::HasUrgentRoom(const Worker& worker, const Job& job) const {
  return job.evaluation() && ClaimOf(job).priority == Priority::kHigh &&
         HasRoom(worker, Credit::kUrgent);
}

void Coordinator::Fill(TimePoint now, Credit credit) {
  const auto has_work = [&] {
    Rank();
    return shares_.HasWork(credit);
  };
  const auto listens = [&](const Worker& worker) {
    return !worker.leaving && !workers_.torpid(worker, now);
  };
  // Whoever holds the fewest jobs a device is next, since it begins a new one soonest.
  const auto load = [&](const Worker& worker) -> std::optional<double> {
    if (!listens(worker) || !HasRoom(worker, credit)) return std::nullopt;
    const size_t closed = std::min(worker.closed.size(), worker.offer.devices.size());
    const size_t devices = std::max<size_t>(worker.offer.devices.size() - closed, 1);
    return static_cast<double>(leases_.Count(worker.id)) / static_cast<double>(devices);
  };
  const auto look = [&](Worker& worker) {
    if (!has_work()) return Vacancies::Look::kAllGiven;
    ++looks_;
    return listens(worker) ? AssignOne(now, worker, credit) : Vacancies::Look::kPassed;
  };
  // What one has taken may have opened something for those who were passed over.
  for (bool took = true; took && has_work();)
    took = vacancies_.Round(credit, std::cref(load), std::cref(look));
}

// Queues that have changed since the last time take their new places.
void Coordinator::Rank() {
  for (const JobQueue* queue : jobs_.TakeChanged()) {
    const JobQueueKey& key = queue->key;
    if (key.run != RunId{} && !runs_.contains(key.run)) continue;  // deleted since
    Shares::Queue share{key.claim, queue->needs(), queue->leased, !queue->ready.empty()};
    if (key.run != RunId{}) {
      const TrainingRun& run = runs_.at(key.run);
      share.claim = run.claim();
      if (key.kinds.empty()) {
        share.needs = run.needs();
        share.open = run.samples();  // it may have a group to begin
      }
      share.open = share.open && !run.paused();
    }
    shares_.Set(queue->number, std::move(share));
  }
  if (jobs_.queues() < sweep_queues_at_) return;
  const auto begins_more = [&](RunId run) { return live_.contains(run); };
  for (const uint64_t number : jobs_.DropIdleQueues(begins_more)) shares_.Forget(number);
  sweep_queues_at_ = 2 * jobs_.queues() + kFewQueues;
}

Vacancies::Look Coordinator::AssignOne(TimePoint now, Worker& worker, Credit credit) {
  // The same for all workers of a sort.
  const auto takes = [&](const Needs& needs) {
    if (needs.policy.empty()) return KindFor(needs, worker).has_value();
    if (!worker.Can(needs.policy) || !KindFor(needs, worker)) return false;
    if (needs.kinds.size() == 1) return true;
    const auto kind = workers_.FirstKind(needs.policy, needs.kinds, needs.filter);
    return kind && worker.Has(needs.Wish(*kind));
  };
  bool for_another = false;
  const auto offer = [&](uint64_t number) {
    const JobQueue& queue = jobs_.QueueAt(number);
    const auto answer = queue.key.kinds.empty()
                            ? AssignFromRun(now, worker, runs_.at(queue.key.run))
                            : AssignEvaluation(now, worker, queue, credit);
    for_another |= answer == Shares::Answer::kNotHere;
    return answer;
  };
  if (shares_.Serve(credit, std::cref(takes), std::cref(offer))) return Vacancies::Look::kTook;
  return for_another ? Vacancies::Look::kPassed : Vacancies::Look::kWrongSort;
}

// Its own, or else the best one of the fleet that its tasks have train cases for.
std::optional<DeviceKind> Coordinator::KindFor(const TrainingRun& run) const {
  return run.device() ? run.device()
                      : workers_.FirstKind(run.spec().policy, run.kinds(), run.spec().claim.needs);
}

// The best kind of this worker that can take the queue's jobs.
std::optional<DeviceKind> Coordinator::KindFor(const Needs& needs, const Worker& worker) {
  for (const DeviceKind kind : needs.kinds)
    if (worker.Has(needs.Wish(kind))) return kind;
  return std::nullopt;
}

bool Coordinator::FreshEnough(TimePoint now, const Worker& worker, const TrainingRun& run) const {
  const PolicyVersion& required = run.line.required();
  if (worker.Refuses(run.id(), required)) return false;
  // Later releases refuse a formula that they cannot read, but release 0.1 would never see it.
  if (IsRelease01(worker.protocol) && !run.spec().reward_formula.empty()) return false;
  if (const auto hold = worker.held.find(run.id());
      hold != worker.held.end() && now < hold->second.until)
    return false;
  // Until a learner has announced weights since a restore, the lost ones look newer.
  if (run.learns() && run.line.newest().incarnation < lost_.learner) return false;
  if (run.awaits_first_weights()) return false;
  if (!run.learns() || required == PolicyVersion{}) return true;
  const auto in_use = worker.in_use.find(run.id());
  if (in_use != worker.in_use.end() && in_use->second >= required) return true;
  // It learns which policy to load from the run's first job, so a worker that has none yet is given
  // one, to wait with; likewise one whose report was lost. The job names its min_version. Never
  // while nobody is there to pull the weights from: the wait would look like a failed attempt.
  const auto* talk = learner_.FindTalk(run.id());
  if (!learner_.alive(now) || talk == nullptr || !talk->weights ||
      talk->weights->version < required)
    return false;
  const auto announced = worker.announced.find(run.id());
  const bool knows_policy = in_use != worker.in_use.end();
  if (knows_policy &&
      (announced == worker.announced.end() || now - announced->second < settings_.weights_grace))
    return false;
  const auto held = leases_.Of(worker.id);
  return std::none_of(held.begin(), held.end(), [&](JobId id) {
    const EpisodePlan* episode = jobs_.Find(id)->episode();
    return episode != nullptr && episode->id.run == run.id();
  });
}

bool Coordinator::MayTry(TimePoint now, const Worker& worker, const Job& job,
                         DeviceKind kind) const {
  // Release 0.1 begins episodes only from their start.
  const auto can_begin = [&](const Worker& one) {
    return !IsRelease01(one.protocol) || job.done.steps == 0;
  };
  if (!can_begin(worker) || (job.suspect() && HoldsSuspect(worker))) return false;
  if (!job.avoid.contains(worker.id)) return true;
  // Better elsewhere; here again only when there is no elsewhere.
  const TrainingRun* run = job.episode() ? &runs_.at(job.episode()->id.run) : nullptr;
  const DeviceWish wish = run ? run->Wish(kind, job.model) : job.queue->needs().Wish(kind);
  return std::none_of(workers_.all().begin(), workers_.all().end(), [&](const auto& entry) {
    const auto& [id, other] = entry;
    const bool able = run == nullptr || (other.Can(run->spec().policy) &&
                                         !other.Refuses(run->id(), run->line.required()));
    return able && can_begin(other) && !job.avoid.contains(id) && !other.leaving &&
           !workers_.torpid(other, now) && other.Has(wish);
  });
}

bool Coordinator::HoldsSuspect(const Worker& worker) const {
  // One that has brought something since ends nobody.
  return std::ranges::any_of(leases_.Of(worker.id), [&](JobId id) {
    const Job& job = *jobs_.Find(id);
    return job.suspect() && !job.progressed;
  });
}

Shares::Answer Coordinator::AssignFromRun(TimePoint now, Worker& worker, TrainingRun& run) {
  const auto kind = KindFor(run);
  if (!kind || !FreshEnough(now, worker, run)) return Shares::Answer::kNotHere;
  Job* job = NextEpisode(now, worker, run, *kind);
  if (job == nullptr) {
    const auto none =
        jobs_.ReadyOf(run.id()).empty() ? Shares::Answer::kNothing : Shares::Answer::kNotHere;
    if (run.learns() && !redis_.ok) return none;
    if (const auto* talk = learner_.FindTalk(run.id()); talk != nullptr && talk->lost) return none;
    const auto plan = run.NextGroup(*kind);
    if (!plan || !Spend(TenantOf(run.claim()), plan->evaluations())) return none;
    const auto device = worker.Device(run.Wish(*kind), leases_.Load(worker.id));
    CHECK(device.has_value(), "a group is admitted for a worker that has a device for it");
    AdmitGroup(now, run, *plan, worker.offer.devices[static_cast<size_t>(*device)]);
    job = NextEpisode(now, worker, run, *kind);
  }
  Grant(now, *job, worker, run.Wish(*kind, job->model), Credit::kCommon);
  return Shares::Answer::kTaken;
}

bool Coordinator::Spend(const std::string& tenant, int64_t evaluations) {
  Quota quota = shares_.QuotaOf(tenant);
  if (quota.evaluations >= kNoLimit) return true;
  if (quota.evaluations < evaluations) return false;
  quota.evaluations -= evaluations;
  shares_.SetQuota(tenant, quota);
  Put(TenantChanged{tenant, quota});
  return true;
}

Job* Coordinator::NextEpisode(TimePoint now, const Worker& worker, const TrainingRun& run,
                              DeviceKind kind) {
  Job* oldest = nullptr;
  int looked_at = 0;
  const std::string* model = nullptr;  // Neighbors in the queue mostly have the same one.
  bool has_model = false;
  for (JobId id : jobs_.ReadyOf(run.id())) {
    Job& job = *jobs_.Find(id);
    if (model == nullptr || *model != job.model) has_model = worker.Has(run.Wish(kind, job.model));
    model = &job.model;
    if (!has_model || !MayTry(now, worker, job, kind)) continue;
    if (worker.IsWarm(job.task->number)) return &job;
    if (oldest == nullptr) oldest = &job;
    if (++looked_at == kWarmWindow) break;
  }
  return oldest;
}

void Coordinator::AdmitGroup(TimePoint now, TrainingRun& run, const GroupPlan& plan,
                             const DeviceFacts& device) {
  run.Admit(plan, device.kind);
  Put(run.Change());
  if (IsValidationGroup(plan.group)) Put(run.validation.Change());
  const auto task = run.ReadTask(plan.task);
  CHECK(task.has_value(), "a group's task is one of its run's");
  const TaskPtr shelved = tasks_.Put(*task);
  run.Hold(shelved);
  for (uint32_t episode = 0; episode < plan.episodes; ++episode) {
    Job& job =
        jobs_.Add(EpisodePlan{{run.id(), plan.group, episode}, plan.task, plan.turns, device.name},
                  shelved, now);
    Put(JobAdded{job.id, *job.plan});
    jobs_.SetDeadline(job, now + settings_.group_deadline);
  }
}

Shares::Answer Coordinator::AssignEvaluation(TimePoint now, Worker& worker, const JobQueue& queue,
                                             Credit credit) {
  const auto kind = KindFor(queue.needs(), worker);
  if (!kind) return Shares::Answer::kNotHere;
  for (auto next = queue.ready.begin(); next != queue.ready.end();) {
    Job& job = *jobs_.Find(*next++);              // The job may leave the queue.
    if (!MayTry(now, worker, job, *kind)) break;  // nor any other of this queue
    auto wish = WishOf(now, worker, job, *kind);
    if (!wish) continue;
    wish->model = pins_.ModelOf(job);
    if (!worker.Has(*wish)) {
      pins_.MoveToItsModel(jobs_, job);
      continue;
    }
    Grant(now, job, worker, *wish, credit);
    return Shares::Answer::kTaken;
  }
  return Shares::Answer::kNotHere;
}

void Coordinator::Grant(TimePoint now, Job& job, Worker& worker, const DeviceWish& wish,
                        Credit credit) {
  const auto device = worker.Device(wish, leases_.Load(worker.id));
  CHECK(device.has_value(), "a job is granted only where its device is");
  jobs_.Lease(job);
  const bool bound = pins_.Bind(jobs_, job, worker.DeviceModel(*device));
  CHECK(bound, "a job is granted only on the device model that it is pinned to");
  const Fence fence{epoch_, job.attempt};
  leases_.Grant(job.id, fence, worker.id, *device, credit);
  vacancies_.Changed(worker);
  worker.Warmed(job.task->number);
  job.holder = worker.id;
  // What waited for its turn until now has all of its time before it; a later attempt that of one.
  if (job.deadline && !job.promised())
    jobs_.SetDeadline(job, job.attempt == 1
                               ? now + settings_.group_deadline
                               : std::max(*job.deadline, now + settings_.job_deadline));
  // A device that has to prove itself gets one at a time.
  if (cordons_.Find(worker.DeviceKey(*device)) != nullptr) CloseDevices(now, worker);
  Put(job.Change());
  // The lease's clock starts when the grant is sent: a slow store costs nobody an attempt.
  Durably(GrantStored{job.id, fence});
}

void Coordinator::SendGrant(TimePoint now, const GrantStored& grant) {
  const Lease* lease = leases_.Find(grant.job);
  if (lease == nullptr || lease->fence != grant.fence) return;  // ended or moved meanwhile
  leases_.Begin(grant.job, grant.fence, now);
  const Job& job = *jobs_.Find(grant.job);
  Worker* worker = workers_.Find(lease->worker);
  if (worker == nullptr) return;  // silent since: its leases are taken away
  if (worker->leaving) return HandBack(now, *jobs_.Find(grant.job));
  AssignJob assign{job.id,          lease->fence,           lease->device_index,
                   settings_.lease, settings_.job_deadline, {},
                   job.task->number};
  if (const EpisodePlan* episode = job.episode()) {
    // The weights first, so that the worker can pull what the job will wait for.
    AnnounceTo(now, *worker, episode->id.run);
    assign.body = BodyOf(job, *episode);
  } else {
    assign.body = BodyOf(job, *job.evaluation());
  }
  if (IsRelease01(worker->protocol)) SayAsRelease01(assign, job.task->task);
  Emit(SendWorker{worker->id, std::move(assign)});
}

EvaluationJob Coordinator::BodyOf(const Job& job, const EvaluationPlan& plan) {
  EvaluationJob body = plan.body;
  const std::optional<uint32_t> alone = job.alone();
  for (uint32_t i = 0; i < job.judged.size(); ++i)
    if (job.judged[i] || (alone && i != *alone)) body.leave_out.push_back(i);
  return body;
}

EpisodeJob Coordinator::BodyOf(const Job& job, const EpisodePlan& plan) const {
  const TrainingRun& run = runs_.at(plan.id.run);
  EpisodeJob body;
  body.id = plan.id;
  body.policy = PolicyOf(run.spec());
  body.turns = plan.turns;
  body.reward = run.spec().reward;
  body.reward_formula = run.spec().reward_formula;
  body.seed = SeedOfGroup(run.spec(), plan.id.group);
  if (run.learns()) body.min_version = run.line.required();
  body.slack_steps = run.SlackSteps(plan.id.group);
  body.done = job.done;
  body.baselines = BaselinesOfGroup(run.spec(), plan.id.group);
  body.compile_baseline = std::ranges::count(body.baselines, kCompileBaseline) > 0;
  body.demonstration = run.DemonstrationOf(plan);
  if (!body.demonstration.empty())
    body.turns = std::min(body.turns, static_cast<int32_t>(body.demonstration.size()));
  return body;
}

}  // namespace warpsmith
