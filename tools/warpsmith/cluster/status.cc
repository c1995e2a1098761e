// warpsmith status: the cluster, one run, or one job.
#include "common/client/client.h"
#include "common/client/json.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/show.h"

namespace warpsmith {
namespace {

// Each headline costs a store query. Older runs show their screened speed-up, labelled as such.
constexpr size_t kMostHeadlines = 20;

// Returns nothing if the run has no confirmed kernel or the query fails.
std::optional<Headline> FetchHeadline(Client& client, const RunStatus& run) {
  if (!HasEnded(run.state) || run.best_speedup <= 0) return std::nullopt;
  const auto best = client.Ask<BestTable>(GetBest{run.run}, std::chrono::seconds(3));
  return best ? HeadlineOf(*best) : std::nullopt;
}

std::map<RunId, Headline> FetchHeadlines(Client& client, const ClusterStatus& cluster) {
  // The cluster's status must not hang behind a slow or failing store.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  std::map<RunId, Headline> headlines;
  for (auto run = cluster.runs.rbegin(); run != cluster.runs.rend(); ++run) {
    if (headlines.size() == kMostHeadlines || std::chrono::steady_clock::now() > deadline) break;
    if (auto headline = FetchHeadline(client, *run)) headlines[run->run] = std::move(*headline);
  }
  return headlines;
}

}  // namespace

Result<int> RunStatusCommand(const StatusOptions& options) {
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  if (options.job) {
    ASSIGN_OR_RETURN(const auto job, client.Ask<JobStatus>(GetJob{JobId(*options.job)}));
    return PrintResult(options.json ? StatusJson(job) + "\n" : ShowJob(job));
  }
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
