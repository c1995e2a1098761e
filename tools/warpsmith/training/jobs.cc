// warpsmith cancel and retry: what becomes of runs and of lists of candidates.
#include <fmt/format.h>

#include "common/client/client.h"
#include "common/runtime/files.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/evaluation/judging.h"
#include "tools/warpsmith/terminal/progress.h"
#include "tools/warpsmith/terminal/show.h"

namespace warpsmith {
namespace {

bool HasVerdict(const std::vector<Evaluation>& result) {
  return !result.empty() && !IsInfrastructure(result[0].outcome);
}

}  // namespace

Result<int> RunCancel(const CancelOptions& options) {
  if (!options.run && !options.job && options.suite.empty())
    return Fail(ErrorCode::kInvalidInput,
                "name a run, or a job with --job, or a suite with --suite");
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  if (!options.suite.empty()) {
    ASSIGN_OR_RETURN(const auto ended, client.Ask<SuiteCancelled>(CancelSuite{options.suite}));
    return PrintResult(
        ended == SuiteCancelled{}
            ? fmt::format("suite {} has no active work; `warpsmith status` lists what is active\n",
                          options.suite)
            : fmt::format("suite {}: cancelled; runs: {}, evaluation jobs: {}\n", options.suite,
                          ended.runs, ended.lists));
  }
  if (options.job) {
    ASSIGN_OR_RETURN(const auto job, client.Ask<JobStatus>(CancelEvaluation{JobId(*options.job)}));
    return PrintResult(ShowJob(job));
  }
  ASSIGN_OR_RETURN(const auto before, client.Ask<RunStatus>(GetRun{RunId(*options.run)}));
  ASSIGN_OR_RETURN(const auto status, client.Ask<RunStatus>(CancelRun{RunId(*options.run)}));
  std::string text = Summary(status);
  if (before.state == RunState::kRunning && before.jobs_leased > 0)
    text += fmt::format("  running episodes that end without a result: {}\n", before.jobs_leased);
  return PrintResult(text);
}

Result<int> RunRetry(const RetryOptions& options) {
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  ASSIGN_OR_RETURN(auto job,
                   client.Ask<JobStatus>(GetJob{.job = JobId(options.job), .with_list = true},
                                         std::chrono::seconds(30)));
  if (!job.list)
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("job {} is an episode of a run: only evaluation jobs from `eval` or "
                            "`batch` can be retried",
                            options.job));
  if (job.state != "finished" && job.state != "cancelled")
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("job {} is {}: it has not ended yet", options.job, job.state));
  JudgingOrders orders{.task = std::make_shared<const Task>(job.list->task),
                       .depth = job.list->depth,
                       .seed = job.list->seed,
                       .failed_on = job.list->failed_on,
                       .profile = job.list->profile,
                       .claim = job.list->claim,
                       .against = job.list->baselines};
  std::vector<size_t> places;
  for (size_t i = 0; i < job.results.size(); ++i) {
    if (HasVerdict(job.results[i])) continue;
    places.push_back(i);
    orders.candidates.push_back(std::move(job.list->candidates[i]));
  }
  if (places.empty()) {
    return PrintResult("every candidate of this job has a verdict\n");
  }
  int status = 0;
  orders.show = [&, task = orders.task, candidates = orders.candidates](
                    size_t place, const Evaluation& evaluation) -> Status {
    status = std::max(status, EvaluationStatus(evaluation.outcome));
    return WriteStdout(fmt::format("candidate {}: {}\n", places[place],
                                   ShowEvaluation({evaluation, candidates[place], *task})));
  };
  RETURN_IF_ERROR(JudgeByCoordinator(std::move(orders), job.device, client.address()));
  return status;
}

}  // namespace warpsmith
