// warpsmith status: the cluster, one run, or one job.
#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "common/client/client.h"
#include "common/client/json.h"
#include "common/wire/json.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/rollout_text.h"
#include "tools/warpsmith/terminal/show.h"

namespace warpsmith {
namespace {

// Each headline costs a store query. Older runs show their screened speed-up, labelled as such.
constexpr size_t kMostHeadlines = 20;

// Returns nothing if the run has no confirmed kernel or the query fails.
std::optional<Headline> FetchHeadline(Client& client, const RunStatus& run) {
  const auto request = HeadlineRequest(run);
  if (!request) return std::nullopt;
  const auto best = client.Ask<BestTable>(*request, std::chrono::seconds(3));
  return best ? HeadlineOf(*best) : std::nullopt;
}

std::map<RunId, Headline> FetchHeadlines(Client& client, const ClusterStatus& cluster) {
  // The cluster's status must not hang behind a slow or failing store.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  std::map<RunId, Headline> headlines;
  for (auto run = cluster.runs.rbegin(); run != cluster.runs.rend(); ++run) {
    if (headlines.size() == kMostHeadlines || std::chrono::steady_clock::now() > deadline) break;
    if (run->best_is_confirmed) continue;  // The status has all that the table shows.
    if (auto headline = FetchHeadline(client, *run)) headlines[run->run] = std::move(*headline);
  }
  return headlines;
}

Result<int> ShowStep(Client& client, RunId run, uint64_t step, bool json) {
  ASSIGN_OR_RETURN(const auto history, client.Ask<History>(GetHistory{.run = run, .count = 1}));
  // A run that went back to older weights has reported some steps twice.
  const auto newest_first = std::views::reverse(history.steps);
  const auto report = std::ranges::find(newest_first, step, &StepReport::step);
  if (report == newest_first.end())
    return Fail(ErrorCode::kNotFound,
                fmt::format("no checkpoint of run {} holds a step {}", run.value(), step));
  if (json) return PrintResult(JsonLine(ToJson(*report)) + "\n");
  if (!report->rollouts)
    return PrintResult(fmt::format("step {} has no figures of its rollouts\n", step));
  return PrintResult(StepRolloutsText(*report->rollouts));
}

}  // namespace

Result<int> RunStatusCommand(const StatusOptions& options) {
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  if (options.job) {
    ASSIGN_OR_RETURN(const auto job, client.Ask<JobStatus>(GetJob{JobId(*options.job)}));
    return PrintResult(options.json ? StatusJson(job) + "\n" : ShowJob(job));
  }
  if (options.run && options.step)
    return ShowStep(client, RunId(*options.run), *options.step, options.json);
  if (options.run) {
    ASSIGN_OR_RETURN(const auto run, client.Ask<RunStatus>(GetRun{RunId(*options.run)}));
    return PrintResult(options.json ? StatusJson(run) + "\n"
                                    : Summary(run, FetchHeadline(client, run)));
  }
  ASSIGN_OR_RETURN(const auto cluster, client.Ask<ClusterStatus>(GetCluster{}));
  return PrintResult(options.json ? StatusJson(cluster) + "\n"
                                  : ShowCluster(cluster, FetchHeadlines(client, cluster)));
}

}  // namespace warpsmith
