#include "coordinator/core/device_model_pins.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/model/devices/device_filter.h"

namespace warpsmith {
namespace {

// Confirmations have their model in their plan, as episodes do.
bool HasScope(const Job& job) {
  return job.evaluation() != nullptr && job.finalist_of() == RunId{};
}

std::string ScopeOf(const Job& job) {
  const JobQueueKey& key = job.queue->key;
  std::string scope =
      TenantOf(key.claim) + '\n' + job.task->task.id.value() + '\n' + Describe(key.claim.needs);
  for (const DeviceKind kind : key.kinds) scope.append("\n").append(ToString(kind));
  return scope;
}

Needs PinnedNeeds(const Job& job, const DeviceModelPins::Runs& runs) {
  Needs needs = job.episode() ? runs.at(job.episode()->id.run).needs() : job.queue->needs();
  needs.model = job.model;
  return needs;
}

bool AnyWorkerMeets(const Needs& needs, const WorkerTable& workers) {
  return std::ranges::any_of(workers.all(), [&](const auto& entry) {
    const Worker& worker = entry.second;
    return (needs.policy.empty() || worker.Can(needs.policy)) &&
           std::ranges::any_of(needs.kinds,
                               [&](DeviceKind kind) { return worker.Has(needs.Wish(kind)); });
  });
}

// Without an alternative, giving jobs up would gain nothing, so the usual deadlines apply.
bool ModelIsMissing(Needs needs, const WorkerTable& workers) {
  if (needs.model.empty() || AnyWorkerMeets(needs, workers)) return false;
  needs.model.clear();
  return AnyWorkerMeets(needs, workers);
}

int64_t WholeSeconds(Duration time) {
  return std::chrono::ceil<std::chrono::seconds>(time).count();
}

}  // namespace

DeviceModelPins::DeviceModelPins(const CoordinatorSettings& settings,
                                 const std::map<std::string, std::string>& stored, TimePoint now)
    : wait_(settings.device_model_wait),
      check_interval_(settings.repeat),
      retention_(settings.group_deadline),
      check_at_(now),
      drop_at_(now + retention_) {
  for (const auto& [scope, model] : stored) pins_[scope].model = model;
}

const std::string& DeviceModelPins::ModelOf(const Job& job) const {
  if (!job.model.empty() || !HasScope(job) || pins_.empty()) return job.model;
  const auto pin = pins_.find(ScopeOf(job));
  return pin == pins_.end() ? job.model : pin->second.model;
}

bool DeviceModelPins::Bind(JobTable& jobs, Job& job, const std::string& model) {
  if (!job.model.empty()) return job.model == model;
  if (!HasScope(job)) return true;
  if (model.empty()) return ModelOf(job).empty();
  const auto [pin, added] = pins_.try_emplace(ScopeOf(job), Pin{model});
  if (pin->second.model != model) return false;
  if (added) changes_.push_back({pin->first, model});
  pin->second.used = true;
  jobs.SetModel(job, model);
  return true;
}

void DeviceModelPins::MoveToItsModel(JobTable& jobs, Job& job) {
  static_cast<void>(Bind(jobs, job, ModelOf(job)));
}

std::optional<Wait> DeviceModelPins::WaitOf(const Job& job, const Runs& runs,
                                            const WorkerTable& workers) const {
  if (job.model.empty() || job.finalist_of() != RunId{} ||
      !ModelIsMissing(PinnedNeeds(job, runs), workers))
    return std::nullopt;
  const bool episode = job.episode() != nullptr;
  return Wait{WaitReason::kDevice,
              fmt::format("waits for a device of model {}, which evaluates {}", job.model,
                          episode ? "a group's other episodes" : "this task's other candidates"),
              fmt::format("start or uncordon one; after {} s without it, {}", WholeSeconds(wait_),
                          episode ? "the waiting episodes are masked"
                                  : "jobs without a result move to another model")};
}

std::vector<DeviceModelPins::StrandedJob> DeviceModelPins::Expire(TimePoint now, JobTable& jobs,
                                                                  const Runs& runs,
                                                                  const WorkerTable& workers) {
  std::vector<StrandedJob> stranded;
  if (now < check_at_) return stranded;
  check_at_ = now + check_interval_;
  std::erase_if(missing_since_,
                [&](const auto& entry) { return !ModelIsMissing(entry.first, workers); });
  ExpireGroups(now, jobs, runs, workers, stranded);
  ExpireScopes(now, jobs, workers, stranded);
  if (now >= drop_at_) {
    drop_at_ = now + retention_;
    DropUnused(jobs);
  }
  return stranded;
}

bool DeviceModelPins::TimedOut(TimePoint now, const Needs& needs, const WorkerTable& workers) {
  auto missing = missing_since_.find(needs);
  if (missing == missing_since_.end()) {
    if (!ModelIsMissing(needs, workers)) return false;
    missing = missing_since_.emplace(needs, now).first;
  }
  return now - missing->second >= wait_;
}

void DeviceModelPins::ExpireGroups(TimePoint now, const JobTable& jobs, const Runs& runs,
                                   const WorkerTable& workers, std::vector<StrandedJob>& stranded) {
  for (const auto& [id, run] : runs) {
    if (run.paused()) continue;  // A paused run loses no episodes.
    std::map<std::string, bool> timed_out;
    for (const JobId ready : jobs.ReadyOf(id)) {
      const Job& job = *jobs.Find(ready);
      const auto [model, first] = timed_out.try_emplace(job.model);
      if (first) model->second = TimedOut(now, PinnedNeeds(job, runs), workers);
      if (model->second) stranded.push_back(Stranded(job));
    }
  }
}

// Dispatch moves a job to the queue of its model as soon as another model's worker passes it over,
// so only those queues need checking.
void DeviceModelPins::ExpireScopes(TimePoint now, JobTable& jobs, const WorkerTable& workers,
                                   std::vector<StrandedJob>& stranded) {
  std::set<std::string> scopes;
  for (const auto& [key, queue] : jobs.all_queues()) {
    if (key.run != RunId{} || queue.ready.empty() || !TimedOut(now, queue.needs(), workers))
      continue;
    for (const JobId id : queue.ready) scopes.insert(ScopeOf(*jobs.Find(id)));
  }
  if (scopes.empty()) return;
  // A cordoned device may still be evaluating, and its results must match the pin.
  for (const JobId id : jobs.Lists())
    if (const Job& job = *jobs.Find(id); HasScope(job) && job.state == JobState::kLeased)
      scopes.erase(ScopeOf(job));
  for (const JobId id : jobs.Lists()) {
    Job& job = *jobs.Find(id);
    if (!HasScope(job) || !scopes.contains(ScopeOf(job))) continue;
    if (job.missing < job.judged.size())
      stranded.push_back(Stranded(job));
    else
      jobs.SetModel(job, "");
  }
  for (const std::string& scope : scopes) {
    pins_.erase(scope);
    changes_.push_back({scope, ""});
  }
}

void DeviceModelPins::DropUnused(const JobTable& jobs) {
  std::set<std::string> live;
  for (const JobId id : jobs.Lists())
    if (const Job& job = *jobs.Find(id); HasScope(job)) live.insert(ScopeOf(job));
  for (auto pin = pins_.begin(); pin != pins_.end();) {
    const bool has_jobs = live.contains(pin->first);
    if (std::exchange(pin->second.used, has_jobs) || has_jobs) {
      ++pin;
      continue;
    }
    changes_.push_back({pin->first, ""});
    pin = pins_.erase(pin);
  }
}

DeviceModelPins::StrandedJob DeviceModelPins::Stranded(const Job& job) const {
  return {job.id, fmt::format("no device of model {} was available for {} s, and another model's "
                              "rewards would not be comparable",
                              ModelOf(job), WholeSeconds(wait_))};
}

// The coordinator wakes up for live runs anyway.
std::optional<TimePoint> DeviceModelPins::NextDeadline() const {
  return pins_.empty() ? std::nullopt : std::optional(check_at_);
}

std::vector<DeviceModelPinned> DeviceModelPins::TakeChanges() {
  return std::exchange(changes_, {});
}

}  // namespace warpsmith
