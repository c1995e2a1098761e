// A lease is moved by right only: what an event may do to leases is worked out before the step from
// what it says, and compared with what the step did.
#include "tests/simulation/invariants.h"

namespace warpsmith::sim {
namespace {

Leases LeasesOf(const Coordinator& core) {
  Leases leases;
  const auto add = [&](RunId run) {
    for (JobId job : core.jobs().OfRun(run))
      if (const Lease* lease = core.leases().Find(job)) leases.emplace(job, *lease);
  };
  add(RunId{});  // evaluations
  for (const auto& [id, run] : core.runs()) add(id);
  return leases;
}

TimePoint EndOf(const Lease& lease) { return std::min(lease.expires, lease.total_deadline); }

}  // namespace

void Invariants::BeforeStep(const Coordinator& core, TimePoint now,
                            const std::vector<Event>& events) {
  permissions_.BeforeStep(events);
  attempts_.BeforeStep(core, now, events);
  leases_ = LeasesOf(core);
  leaving_.clear();
  for (const auto& [id, worker] : core.workers().all())
    if (worker.leaving) leaving_.insert(id);
  may_end_.clear();
  must_end_.clear();
  may_renew_.clear();
  time_passed_ = all_may_end_ = quota_changes_ = false;
  only_replaced_ = true;
  learner_spoke_ = false;
  const auto writes = [&] {
    return store_ok_ &&
           (unstored_.empty() || now - unstored_.begin()->second < settings_.max_unstored_age);
  };
  store_writes_ = writes();
  owes_status_ = false;
  for (const Event& event : events) {
    if (const auto* health = std::get_if<StoreHealth>(&event)) store_ok_ = health->ok;
    if (const auto* stored = std::get_if<Stored>(&event))
      unstored_.erase(unstored_.begin(), unstored_.upper_bound(stored->batch));
    store_writes_ &= writes();
    const auto* learner = std::get_if<LearnerSaid>(&event);
    learner_spoke_ |= learner != nullptr;
    only_replaced_ &= learner != nullptr && disk_.durable.IsReplaced(learner->peer);
    if (std::holds_alternative<TimePassed>(event)) time_passed_ = true;
    // A run can be cancelled or refused.
    if (time_passed_ || std::holds_alternative<ClientAsked>(event) ||
        std::holds_alternative<LearnerSaid>(event))
      all_may_end_ = true;
    if (const auto* said = std::get_if<WorkerSaid>(&event)) Rights(core, *said);
    if (const auto* unsent = std::get_if<GrantUnsent>(&event)) {
      const auto lease = leases_.find(unsent->job);
      if (lease != leases_.end() && lease->second.fence == unsent->fence) {
        may_end_.insert(unsent->job);
        must_end_.insert(unsent->job);
      }
    }
    if (const auto* asked = std::get_if<ClientAsked>(&event)) {
      quota_changes_ |= std::holds_alternative<SetQuota>(asked->call.request);
      owes_status_ |= std::holds_alternative<GetCluster>(asked->call.request) && !writes();
    }
  }
  if (events.size() > 1) must_end_.clear();  // a later registration may hold it after all
}

void Invariants::Rights(const Coordinator& core, const WorkerSaid& event) {
  if (core.workers().all().count(event.worker) == 0 &&
      !std::holds_alternative<RegisterWorker>(event.message))
    return;  // a stranger may do nothing
  const auto in_force = [&](JobId job, const Fence& fence) {
    const Lease* lease = core.leases().Find(job);
    return lease != nullptr && lease->fence == fence && lease->worker == event.worker;
  };
  const auto renews = [&](JobId job, const Fence& fence) {
    if (in_force(job, fence)) may_renew_.insert(job);
  };
  if (const auto* offer = std::get_if<RegisterWorker>(&event.message)) {
    for (const auto& [job, lease] : leases_) {
      if (core.jobs().Find(job)->holder != event.worker) continue;
      may_end_.insert(job);
      if (lease.begun && std::ranges::count(offer->held, job, &HeldLease::job) == 0)
        must_end_.insert(job);
    }
    for (const HeldLease& held : offer->held) {
      const Lease* lease = core.leases().Find(held.job);
      if (lease == nullptr || held.fence.attempt != lease->fence.attempt) continue;
      if (!lease->confirmed() || lease->worker == event.worker) may_renew_.insert(held.job);
    }
  } else if (const auto* progress = std::get_if<Progress>(&event.message)) {
    renews(progress->job, progress->fence);
  } else if (const auto* failed = std::get_if<JobFailed>(&event.message)) {
    if (in_force(failed->job, failed->fence)) may_end_.insert(failed->job);
  } else if (const auto* steps = std::get_if<StepsDone>(&event.message)) {
    renews(steps->job, steps->fence);
    if (!in_force(steps->job, steps->fence)) return;
    may_end_.insert(steps->job);
    // They may cost the last that its run may spend.
    const EpisodePlan* episode = core.jobs().Find(steps->job)->episode();
    if (episode != nullptr && core.runs().at(episode->id.run).spec().limits != Spending{})
      for (const JobId job : core.jobs().OfRun(episode->id.run)) may_end_.insert(job);
  } else if (const auto* evaluation = std::get_if<EvaluationResult>(&event.message)) {
    renews(evaluation->job, evaluation->fence);
    const bool infrastructure = IsInfrastructure(evaluation->evaluation.outcome);
    // Of a life before this one, whose leases are not known any more, a result may be refused.
    if (infrastructure || !core.leases().Had(evaluation->job, event.worker))
      unjudged_.insert({evaluation->job, evaluation->index});
    // The first verdict wins, from whatever attempt.
    if (!infrastructure || in_force(evaluation->job, evaluation->fence))
      may_end_.insert(evaluation->job);
  }
}

void Invariants::LeasesMovedByRight(const Coordinator& core, TimePoint now) {
  for (const auto& [job, before] : leases_) {
    const Lease* lease = core.leases().Find(job);
    const std::string name = "job " + std::to_string(job.value()) + ": ";
    if (lease == nullptr || lease->fence != before.fence)
      Check(
          all_may_end_ || may_end_.contains(job) || !before.begun,  // that was not even sent
          name + "a lease ends by its deadline, a result, its own worker's word or its run's end");
    else if (before.begun && lease->expires != before.expires)
      Check(may_renew_.contains(job),
            name + "only what its own worker says of this attempt renews a lease");
    Check(lease == nullptr || lease->fence != before.fence || !must_end_.contains(job),
          name + "a lease ends at once where its worker is known not to have the job");
  }
  const auto next = core.NextDeadline();
  for (const auto& [job, lease] : LeasesOf(core)) {
    if (!lease.begun) continue;
    const std::string name = "job " + std::to_string(job.value()) + ": ";
    Check(next && *next <= EndOf(lease), name + "the end of a lease is waited for");
    if (time_passed_) Check(EndOf(lease) > now, name + "no lease outlives its deadline");
  }
}

}  // namespace warpsmith::sim
