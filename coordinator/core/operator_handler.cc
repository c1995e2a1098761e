// What operators change while everything runs: pauses, classes, quotas. Each is durable before it
// is answered, and may be said again.
#include "coordinator/core/operator_handler.h"

#include <algorithm>

#include "common/model/messages/known.h"
#include "coordinator/core/audit.h"
#include "coordinator/core/request_failures.h"
#include "coordinator/core/tenant_views.h"

namespace warpsmith {

std::optional<RequestFailed> OperatorHandler::CheckSubmitter(const ClientAsked& asked,
                                                             RunId id) const {
  const TrainingRun* run = state_.FindRun(id);
  if (!asked.call.as_submitter || run == nullptr) return std::nullopt;
  const auto refuse = [&](const std::string& action) {
    return FailureReply({ErrorCode::kInvalidInput, "only an operator may " + action});
  };
  // ConfineRequest has checked that the run belongs to a bound client's tenant.
  if (asked.tenant.empty() && run->Status().owner != AuthorOf(asked))
    return refuse("change a run that another client has submitted");
  if (const auto* pause = std::get_if<PauseRun>(&asked.call.request);
      pause != nullptr && !pause->paused && run->paused_by_operator())
    return refuse("resume this run, because an operator has paused it");
  if (const auto* change = std::get_if<SetPriority>(&asked.call.request);
      change != nullptr && Outranks(change->priority, run->claim().priority))
    return refuse("raise a run's priority");
  return std::nullopt;
}

std::optional<ClientReply> OperatorHandler::ChangeRun(
    TimePoint now, RunId id, const std::function<void(TrainingRun&)>& change) {
  TrainingRun* run = state_.FindRun(id);
  if (run == nullptr) return NoRun(id);
  if (!run->live()) return reporter_.StatusOf(now, *run);
  if (outbox_.StoreStands()) return FailureReply({ErrorCode::kExhausted, outbox_.WhyNoAdmission()});
  change(*run);
  outbox_.Put(run->Change());
  state_.jobs.Touch(id);
  return reporter_.StatusOf(now, *run);
}

std::optional<ClientReply> OperatorHandler::AnswerTo(TimePoint now, const ClientAsked& asked,
                                                     const PauseRun& request) {
  if (const auto refusal = CheckSubmitter(asked, request.run)) return *refusal;
  return ChangeRun(now, request.run, [&](TrainingRun& run) {
    run.SetPaused(request.paused, !asked.call.as_submitter);
    outbox_.Say(request.paused ? "run_paused" : "run_goes_on",
                {{"run", std::to_string(run.id().value())}});
    lifecycle_.ApplyPause(now, run);
    if (request.paused) return;
    // The time that it stood still is nobody's fault.
    for (const JobId id : state_.jobs.OfRun(run.id()))
      state_.jobs.SetDeadline(*state_.jobs.Find(id), now + state_.settings.group_deadline);
    for (const JobId id : run.finals.jobs)
      state_.jobs.SetDeadline(*state_.jobs.Find(id), now + state_.settings.group_deadline);
  });
}

std::optional<ClientReply> OperatorHandler::AnswerTo(TimePoint now, const ClientAsked& asked,
                                                     const SetPriority& request) {
  if (const Status known = CheckKnown(request); !known) return FailureReply(known.error());
  if (const auto refusal = CheckSubmitter(asked, request.run)) return *refusal;
  return ChangeRun(now, request.run, [&](TrainingRun& run) {
    run.SetPriority(request.priority);
    outbox_.Say("run_priority", {{"run", std::to_string(run.id().value())},
                                 {"priority", ToString(request.priority)}});
  });
}

std::optional<ClientReply> OperatorHandler::AnswerTo(TimePoint, const ClientAsked&,
                                                     const SetQuota& request) {
  const std::string& tenant = request.tenant;
  Quota quota = state_.shares.QuotaOf(tenant);
  quota.weight = request.weight.value_or(quota.weight);
  quota.minimum = request.minimum.value_or(quota.minimum);
  quota.cap = request.cap.value_or(quota.cap);
  quota.evaluations = request.evaluations.value_or(quota.evaluations);
  if (request.max_priority) quota.max_priority = request.max_priority;
  if (quota.max_priority == Priority::kHigh) quota.max_priority.reset();
  if (const Status known = CheckKnown(request); !known) return FailureReply(known.error());
  if (const Status checked = CheckTenant(tenant); !checked) return FailureReply(checked.error());
  if (const Status checked = CheckClaim({.weight = quota.weight}); !checked)
    return FailureReply(checked.error());
  if (quota.minimum < 0 || quota.evaluations < 0 || quota.cap < quota.minimum)
    return FailureReply({ErrorCode::kInvalidInput,
                         "quota of " + tenant + ": a minimum of " + std::to_string(quota.minimum) +
                             " and a cap of " + std::to_string(quota.cap) +
                             ": give a minimum from 0 to the cap"});
  if (outbox_.StoreStands()) return FailureReply({ErrorCode::kExhausted, outbox_.WhyNoAdmission()});
  if (quota != state_.shares.QuotaOf(tenant)) {
    state_.shares.SetQuota(tenant, quota);
    outbox_.Put(TenantChanged{tenant, quota});
    state_.TouchAll();
    outbox_.Say("quota_changed",
                {{"tenant", tenant},
                 {"weight", std::to_string(quota.weight)},
                 {"minimum", std::to_string(quota.minimum)},
                 {"cap", std::to_string(quota.cap)},
                 {"evaluations", std::to_string(quota.evaluations)},
                 {"max_priority", ToString(quota.max_priority.value_or(Priority::kHigh))}});
  }
  return TenantStatus{tenant, quota, state_.shares.LeasedOf(tenant)};
}

std::optional<ClientReply> OperatorHandler::AnswerTo(TimePoint now, const ClientAsked& asked,
                                                     const CancelSuite& request) {
  if (outbox_.StoreStands()) return FailureReply({ErrorCode::kExhausted, outbox_.WhyNoAdmission()});
  SuiteCancelled cancelled;
  for (const auto& [id, run] : std::map(state_.live)) {
    if (std::ranges::count(run->spec().suites, request.suite, &Suite::name) == 0) continue;
    if (!TenantSees(asked.tenant, run->claim())) continue;
    lifecycle_.AbandonRun(now, *run, RunState::kCancelled,
                          "suite " + request.suite + " was cancelled");
    ++cancelled.runs;
  }
  const std::string prefix = request.suite + "/";
  for (const JobId id : std::set(state_.jobs.Lists())) {
    Job& job = *state_.jobs.Find(id);
    if (job.finalist_of() != RunId{} || !job.task->task.id.value().starts_with(prefix)) continue;
    if (!TenantSees(asked.tenant, state_.ClaimOf(job))) continue;
    lifecycle_.CancelList(now, job, "its suite was cancelled");
    ++cancelled.lists;
  }
  return cancelled;
}

}  // namespace warpsmith
