#include "tools/warpsmith/terminal/sharing.h"

#include <fmt/format.h>

#include "common/model/devices/device_filter.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

std::string Reasons(const std::vector<Wait>& waits) {
  std::string text;
  for (const Wait& wait : waits) {
    text += "- " + wait.why + "\n";
    if (!wait.remedy.empty()) text += "  remedy: " + wait.remedy + "\n";
  }
  return text;
}

std::string Limit(int64_t limit) { return limit >= kNoLimit ? "none" : std::to_string(limit); }

}  // namespace

Claim ClaimOf(const ClaimOptions& options) {
  return {ParseWord<Priority>(options.priority).value_or(Priority::kNormal), options.tenant,
          options.weight, options.needs};
}

std::string ClaimText(const Claim& claim) {
  std::string text;
  const auto add = [&](const std::string& part) { text += (text.empty() ? "" : ", ") + part; };
  if (claim.priority != Priority::kNormal) add(ToString(claim.priority));
  if (!claim.tenant.empty()) add("tenant " + claim.tenant);
  if (claim.weight != 1) add("weight " + std::to_string(claim.weight));
  if (claim.needs != DeviceFilter{}) add("needs " + Describe(claim.needs));
  return text;
}

std::string ExplainRun(const RunStatus& run) {
  const std::string claim = ClaimText(run.claim);
  std::string text = fmt::format("run {} ({}{}): {}, {} jobs in progress, {} queued\n",
                                 run.run.value(), run.name, claim.empty() ? "" : ", " + claim,
                                 ToString(run.state), run.jobs_leased, run.jobs_queued);
  if (!run.waits.empty())
    text +=
        (run.jobs_leased > 0 ? "further jobs are blocked:\n" : "it waits:\n") + Reasons(run.waits);
  else if (HasEnded(run.state) && !run.problem.empty())
    text += run.problem + "\n";
  else if (!HasEnded(run.state))
    text += "it is not blocked\n";
  return Printable(std::move(text));
}

std::string ExplainJob(const JobStatus& job) {
  std::string text = fmt::format("job {}: {}", job.job.value(), job.state);
  if (!job.worker.empty()) text += ", " + job.worker + " works on it";
  text += "\n";
  if (!job.waits.empty())
    text += "it waits:\n" + Reasons(job.waits);
  else if (!job.problem.empty())
    text += job.problem + "\n";
  return Printable(std::move(text));
}

std::string ShowTenants(const std::vector<TenantStatus>& tenants) {
  Table table({"tenant", ">jobs", ">weight", ">minimum", ">cap", ">evaluations left"});
  for (const TenantStatus& tenant : tenants)
    table.Add({tenant.name, std::to_string(tenant.jobs_leased), std::to_string(tenant.quota.weight),
               std::to_string(tenant.quota.minimum), Limit(tenant.quota.cap),
               Limit(tenant.quota.evaluations)});
  std::string text = table.ToString();
  for (const TenantStatus& tenant : tenants)
    if (const auto highest = tenant.quota.max_priority)
      text += fmt::format("{}: priority at most {}\n", tenant.name, ToString(*highest));
  return Printable(std::move(text));
}

}  // namespace warpsmith
