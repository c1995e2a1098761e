// What operators change while everything runs: pauses, classes, quotas. Each is durable before it
// is answered, and may be said again.
#include <algorithm>

#include "common/model/known.h"
#include "coordinator/core/coordinator.h"

namespace warpsmith {

std::optional<ClientReply> Coordinator::ChangeRun(TimePoint now, RunId id,
                                                  const std::function<void(TrainingRun&)>& change) {
  TrainingRun* run = FindRun(id);
  if (run == nullptr) return NoRun(id);
  if (!run->live()) return StatusOf(now, *run);
  if (StoreStands()) return Failed({ErrorCode::kExhausted, WhyNoAdmission()});
  change(*run);
  Put(run->Change());
  jobs_.Touch(id);
  return StatusOf(now, *run);
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked&,
                                                 const PauseRun& request) {
  return ChangeRun(now, request.run, [&](TrainingRun& run) {
    run.SetPaused(request.paused);
    Say(request.paused ? "run_paused" : "run_goes_on", {{"run", std::to_string(run.id().value())}});
    if (request.paused) return;
    // The time that it stood still is nobody's fault.
    for (const JobId id : jobs_.OfRun(run.id()))
      jobs_.SetDeadline(*jobs_.Find(id), now + settings_.group_deadline);
    for (const JobId id : run.finals.jobs)
      jobs_.SetDeadline(*jobs_.Find(id), now + settings_.group_deadline);
  });
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked&,
                                                 const SetPriority& request) {
  if (const Status known = CheckKnown(request); !known) return Failed(known.error());
  return ChangeRun(now, request.run, [&](TrainingRun& run) {
    run.SetPriority(request.priority);
    Say("run_priority",
        {{"run", std::to_string(run.id().value())}, {"priority", ToString(request.priority)}});
  });
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint, const ClientAsked&,
                                                 const SetQuota& request) {
  const std::string& tenant = request.tenant;
  Quota quota = shares_.QuotaOf(tenant);
  quota.weight = request.weight.value_or(quota.weight);
  quota.minimum = request.minimum.value_or(quota.minimum);
  quota.cap = request.cap.value_or(quota.cap);
  quota.evaluations = request.evaluations.value_or(quota.evaluations);
  if (const Status checked = CheckTenant(tenant); !checked) return Failed(checked.error());
  if (const Status checked = CheckClaim({.weight = quota.weight}); !checked)
    return Failed(checked.error());
  if (quota.minimum < 0 || quota.evaluations < 0 || quota.cap < quota.minimum)
    return Failed({ErrorCode::kInvalidInput, "quota of " + tenant + ": a minimum of " +
                                                 std::to_string(quota.minimum) + " and a cap of " +
                                                 std::to_string(quota.cap) +
                                                 ": give a minimum from 0 to the cap"});
  if (StoreStands()) return Failed({ErrorCode::kExhausted, WhyNoAdmission()});
  if (quota != shares_.QuotaOf(tenant)) {
    shares_.SetQuota(tenant, quota);
    Put(TenantChanged{tenant, quota});
    TouchAll();
    Say("quota_changed", {{"tenant", tenant},
                          {"weight", std::to_string(quota.weight)},
                          {"minimum", std::to_string(quota.minimum)},
                          {"cap", std::to_string(quota.cap)},
                          {"evaluations", std::to_string(quota.evaluations)}});
  }
  return TenantStatus{tenant, quota, shares_.LeasedOf(tenant)};
}

std::optional<ClientReply> Coordinator::AnswerTo(TimePoint now, const ClientAsked&,
                                                 const CancelSuite& request) {
  if (StoreStands()) return Failed({ErrorCode::kExhausted, WhyNoAdmission()});
  SuiteCancelled cancelled;
  for (const auto& [id, run] : std::map(live_)) {
    if (std::ranges::count(run->spec().suites, request.suite, &Suite::name) == 0) continue;
    AbandonRun(now, *run, RunState::kCancelled, "suite " + request.suite + " was cancelled");
    ++cancelled.runs;
  }
  const std::string prefix = request.suite + "/";
  for (const JobId id : std::set(jobs_.Lists())) {
    Job& job = *jobs_.Find(id);
    if (job.finalist_of() != RunId{} || !job.task->task.id.value().starts_with(prefix)) continue;
    CancelList(now, job, "its suite was cancelled");
    ++cancelled.lists;
  }
  return cancelled;
}

}  // namespace warpsmith
