#include "coordinator/core/ended_jobs.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/model/messages/job_keys.h"
#include "common/model/outcomes/outcome.h"
#include "coordinator/core/tenant_views.h"

namespace warpsmith {
namespace {

// Returns an empty name for a job that belongs to no score.
std::string_view ScoreNameOf(std::string_view key) {
  if (!key.starts_with(kScoreKeyPrefix)) return {};
  const size_t colon = key.find_first_not_of("0123456789", kScoreKeyPrefix.size());
  if (colon == std::string_view::npos || key[colon] != ':') return {};
  key.remove_prefix(colon + 1);
  return key.substr(0, key.rfind('-'));
}

JobSummary SummaryOfJob(const JobStatus& status) {
  JobSummary summary{.job = status.job,
                     .state = status.state,
                     .candidates = static_cast<int64_t>(status.results.size()),
                     .problem = status.problem};
  if (status.list) {
    summary.task = status.list->task.id;
    summary.depth = status.list->depth;
    summary.tenant = TenantOf(status.list->claim);
    summary.query = status.list->query;
    summary.compile_only = status.list->compile_only;
  }
  std::map<std::string, int64_t> outcomes;
  for (const auto& result : status.results) {
    if (result.empty()) continue;
    const Evaluation& evaluation = result.front();
    ++outcomes[OutcomeName(evaluation.outcome)];
    summary.best_speedup = std::max(summary.best_speedup, SpeedupOf(evaluation.outcome));
    if (summary.device.empty()) summary.device = evaluation.device.name;
  }
  for (const auto& [outcome, count] : outcomes) summary.outcomes.push_back({outcome, count});
  return summary;
}

}  // namespace

EndedJobs::EndedJobs(ListJobs request) : request_(std::move(request)) {}

void EndedJobs::Offer(JobId job, std::string_view key) {
  if (request_.before != JobId{} && job >= request_.before) return;
  if (request_.skip_queries && UnqualifiedName(key).starts_with(kQueryKeyPrefix)) return;
  const std::string_view score = ScoreNameOf(UnqualifiedName(key));
  if (!request_.score.empty() && score != request_.score) return;
  newest_.emplace(job, score);
  if (newest_.size() > kMaxJobs + 1) newest_.erase(std::prev(newest_.end()));
}

Result<JobList> EndedJobs::Read(
    const std::function<Result<ClientReply>(const GetJob&)>& read) const {
  JobList list;
  size_t visited = 0;
  int64_t candidates = 0;
  for (const auto& [job, score] : newest_) {
    list.more = visited++ == kMaxJobs || candidates >= kMaxCandidates;
    if (list.more) break;
    const Result<ClientReply> reply = read({.job = job, .with_list = true});
    if (!reply && reply.error().code != ErrorCode::kCorrupt) return tl::unexpected(reply.error());
    if (!reply) {
      list.jobs.push_back({.job = job, .state = "damaged", .problem = reply.error().message});
    } else if (const auto* status = std::get_if<JobStatus>(&*reply)) {
      list.jobs.push_back(SummaryOfJob(*status));
    } else {
      continue;  // The job was deleted after it had been offered.
    }
    list.jobs.back().score = score;
    candidates += list.jobs.back().candidates;
  }
  return list;
}

}  // namespace warpsmith
