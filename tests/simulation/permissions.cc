#include "tests/simulation/permissions.h"

#include <algorithm>

#include "common/model/runs/claim.h"

namespace warpsmith::sim {
namespace {

bool IsModelledRequest(const ClientRequest& request) {
  return std::holds_alternative<PauseRun>(request) ||
         std::holds_alternative<SetPriority>(request) || std::holds_alternative<SetQuota>(request);
}

// Returns the error code of each modelled request, in order. The audit log has them at once,
// whereas the replies wait for the store.
std::vector<std::string> AuditedRefusals(const Effects& effects) {
  std::vector<std::string> refusals;
  for (const Effect& effect : effects) {
    const auto* line = std::get_if<LogLine>(&effect);
    if (line == nullptr || line->event != "audit") continue;
    std::map<std::string, std::string> fields(line->fields.begin(), line->fields.end());
    for (const char* action : {"pause_run", "resume_run", "set_priority", "set_quota"})
      if (fields["action"] == action) refusals.push_back(fields["refused"]);
  }
  return refusals;
}

}  // namespace

int LevelOfPriority(Priority priority) {
  if (priority == Priority::kLow) return 0;
  return priority == Priority::kHigh ? 2 : 1;
}

void Permissions::Restarted(uint64_t durable_batches) {
  history_.erase(history_.upper_bound(durable_batches), history_.end());
  state_ = history_.rbegin()->second;
  earlier_batches_ = durable_batches;
  accepted_calls_.clear();
}

void Permissions::BeforeStep(const std::vector<Event>& events) {
  requests_.clear();
  for (const Event& event : events)
    if (const auto* asked = std::get_if<ClientAsked>(&event);
        asked != nullptr && IsModelledRequest(asked->call.request))
      requests_.push_back(*asked);
}

void Permissions::AfterStep(const Coordinator& core, const Effects& effects) {
  const std::vector<std::string> refusals = AuditedRefusals(effects);
  auto refusal = refusals.begin();
  for (const ClientAsked& asked : requests_) {
    if (accepted_calls_.contains(asked.call.id)) continue;
    if (refusal == refusals.end()) return check_(false, "a request is missing from the audit log");
    if (refusal->empty()) accepted_calls_.insert(asked.call.id);
    Follow(core, asked, *refusal++);
  }
  for (const Effect& effect : effects) {
    const auto* store = std::get_if<StoreRecords>(&effect);
    if (store == nullptr) continue;
    for (const Record& record : store->records)
      if (const auto* added = std::get_if<RunAdded>(&record))
        state_.runs[added->run] = {.owner = added->owner,
                                   .tenant = TenantOf(added->spec.claim),
                                   .priority = added->spec.claim.priority};
    if (state_ != history_.rbegin()->second) history_[earlier_batches_ + store->batch] = state_;
  }
  Compare(core);
}

Priority Permissions::ClassOf(const Claim& claim) const {
  const auto cap = state_.caps.find(TenantOf(claim));
  if (cap == state_.caps.end()) return claim.priority;
  return std::ranges::min(claim.priority, cap->second, {}, LevelOfPriority);
}

std::string Permissions::RuleAgainst(const ClientAsked& asked, const RunControls& run) {
  if (!asked.tenant.empty() && asked.tenant != run.tenant)
    return "a bound identity changes only its tenant's runs";
  if (!asked.call.as_submitter) return "";
  if (asked.tenant.empty() && asked.call.author != run.owner)
    return "an unbound submitter changes only its own runs";
  if (const auto* pause = std::get_if<PauseRun>(&asked.call.request))
    return !pause->paused && run.paused_by_operator ? "only an operator lifts an operator's pause"
                                                    : "";
  const Priority wanted = std::get<SetPriority>(asked.call.request).priority;
  return LevelOfPriority(wanted) > LevelOfPriority(run.priority)
             ? "only an operator raises a priority"
             : "";
}

void Permissions::Follow(const Coordinator& core, const ClientAsked& asked,
                         const std::string& refusal) {
  if (const auto* quota = std::get_if<SetQuota>(&asked.call.request)) {
    if (!refusal.empty()) return;
    check_(asked.tenant.empty(), "a bound identity changes no quota");
    if (quota->max_priority) state_.caps[quota->tenant] = *quota->max_priority;
    return;
  }
  const auto* pause = std::get_if<PauseRun>(&asked.call.request);
  const auto* change = std::get_if<SetPriority>(&asked.call.request);
  const RunId id = pause != nullptr ? pause->run : change->run;
  if (!core.runs().contains(id) || !core.runs().at(id).live()) return;
  RunControls& run = state_.runs.at(id);
  const std::string name = "run " + std::to_string(id.value()) + ": ";
  const std::string rule = RuleAgainst(asked, run);
  if (!refusal.empty())
    return check_(!rule.empty() || refusal == ToString(ErrorCode::kExhausted),
                  name + "a permitted change is refused only while the store cannot write");
  check_(rule.empty(), name + rule);
  if (pause == nullptr) {
    run.priority = change->priority;
    return;
  }
  run.paused = pause->paused;
  run.paused_by_operator = run.paused && (run.paused_by_operator || !asked.call.as_submitter);
}

void Permissions::Compare(const Coordinator& core) const {
  for (const auto& [id, run] : core.runs()) {
    const RunControls& expected = state_.runs.at(id);
    if (run.live() &&
        (run.paused() != expected.paused || run.claim().priority != expected.priority))
      check_(false, "run " + std::to_string(id.value()) +
                        ": its pause and its priority are those of the last accepted requests");
  }
  for (const auto& [tenant, cap] : state_.caps)
    if (core.shares().QuotaOf(tenant).max_priority.value_or(Priority::kHigh) != cap)
      check_(false, "tenant " + tenant + ": its priority cap is the last accepted one");
}

}  // namespace warpsmith::sim
