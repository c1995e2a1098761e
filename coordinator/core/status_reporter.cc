#include "coordinator/core/status_reporter.h"

#include <algorithm>
#include <set>

#include "coordinator/core/tenant_views.h"
#include "coordinator/core/waits.h"

namespace warpsmith {
namespace {

constexpr size_t kMostLists = 20;  // in the status of a cluster

}  // namespace

int64_t StatusReporter::conservation_error() const {
  int64_t error = std::abs(state_.jobs.counts().error());
  for (const auto& [id, run] : state_.runs) error += run.ledger.errors();
  return error;
}

RunStatus StatusReporter::StatusOf(TimePoint now, const TrainingRun& run) const {
  RunStatus status = run.Status();
  status.jobs_queued = state_.jobs.QueuedOf(run.id());
  status.jobs_leased = state_.jobs.LeasedOf(run.id());
  if (!run.live()) return status;
  status.claim.priority = state_.shares.PriorityOf(status.claim);
  status.waits = waits_.WaitsOf(now, run);
  // The rates and the advice of the last steps no longer hold.
  if (std::ranges::count(status.waits, WaitReason::kStalled, &Wait::reason) > 0)
    status.throughput.reset();
  if (std::string why = ProblemOf(status.waits, status.jobs_leased > 0); !why.empty())
    status.problem = std::move(why);
  return status;
}

RunStatus StatusReporter::StatusToTell(TimePoint now, const TrainingRun& run) const {
  RunStatus status = StatusOf(now, run);
  if (!outbox_.StoreLags() || !state_.ending.contains(run.id())) return status;
  status.state = RunState::kFinishing;
  status.problem = "its end is not stored yet: " + outbox_.WhyNoAdmission();
  return status;
}

void StatusReporter::TellLists(TimePoint now, const std::string& tenant,
                               ClusterStatus& status) const {
  size_t finalists = 0;  // their runs tell of them
  for (const auto& [id, run] : state_.runs) finalists += run.finals.jobs.size();
  const std::set<JobId>& lists = state_.jobs.Lists();
  for (const JobId id : lists) {
    const Job& job = *state_.jobs.Find(id);
    if (job.finalist_of() != RunId{}) continue;
    if (!tenant.empty() && !TenantSees(tenant, state_.ClaimOf(job))) continue;
    if (status.lists.size() == kMostLists) {
      if (tenant.empty()) break;
      ++status.lists_left_out;
      continue;
    }
    ListStatus row{.job = id,
                   .task = job.task->task.id,
                   .state = ToString(job.state),
                   .candidates = static_cast<int64_t>(job.judged.size()),
                   .judged = static_cast<int64_t>(job.judged.size()) - job.missing,
                   .problem = ProblemOf(waits_.WaitsOf(now, job), true),
                   .tenant = TenantOf(state_.ClaimOf(job)),
                   .query = job.evaluation()->body.query};
    if (row.problem.empty()) row.problem = job.problem;
    status.lists.push_back(std::move(row));
  }
  if (tenant.empty())
    status.lists_left_out = static_cast<int64_t>(lists.size() - finalists - status.lists.size());
}

ClusterStatus StatusReporter::Cluster(TimePoint now, const std::string& tenant) const {
  ClusterStatus status;
  status.epoch = state_.epoch;
  for (const auto& [id, run] : state_.runs)
    if (TenantSees(tenant, run.claim())) status.runs.push_back(StatusToTell(now, run));
  for (const auto& [id, worker] : state_.workers.all())
    status.workers.push_back(fleet_.StatusOf(now, worker));
  for (const CordonChanged* cordon : fleet_.cordons().all())
    if (!state_.workers.Knows(cordon->what))
      status.workers.push_back({.state = "gone",
                                .place = cordon->what,
                                .cordons = {{-1, cordon->why, cordon->since_ms, cordon->by_hand}}});
  status.lost_workers = fleet_.LostWorkers(now);
  TellLists(now, tenant, status);
  status.learner_alive = state_.learner.alive(now);
  status.redis_alive = state_.redis.ok;
  status.redis_problem = state_.redis.problem;
  status.redis_full = state_.redis.full;
  const JobCounts& counts = state_.jobs.counts();
  status.jobs_submitted = counts.submitted;
  status.jobs_queued = counts.queued;
  status.jobs_leased = counts.leased;
  status.jobs_finished = counts.finished;
  status.jobs_cancelled = counts.cancelled;
  status.conservation_error = conservation_error();
  status.problem = outbox_.WhyNoAdmission();
  status.warnings = SafeguardWarningsOf(state_.safeguards,
                                        status.learner_alive ? state_.learner_upload_error : "");
  if (!tenant.empty())
    for (SafeguardWarning& warning : status.warnings) warning.cause.clear();
  status.tenants = state_.shares.Tenants();
  state_.gpu_time.AddTo(status.tenants);
  std::erase_if(status.tenants,
                [&](const TenantStatus& one) { return !tenant.empty() && one.name != tenant; });
  return status;
}

}  // namespace warpsmith
