// warpsmith explain, replay and profile: what became of a candidate that was judged before, and
// what becomes of it now.
#include <fmt/format.h>

#include <filesystem>
#include <map>

#include "common/base/parse.h"
#include "common/client/client.h"
#include "common/client/json.h"
#include "common/client/paging.h"
#include "common/model/devices/device_kind.h"
#include "common/model/outcomes/outcome.h"
#include "common/runtime/files.h"
#include "common/runtime/sha256.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/evaluation/explain.h"
#include "tools/warpsmith/evaluation/judging.h"
#include "tools/warpsmith/evaluation/record.h"
#include "tools/warpsmith/evaluation/replay.h"
#include "tools/warpsmith/terminal/sharing.h"
#include "tools/warpsmith/terminal/show.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

// A run's evaluations are many: each way in which those of a task ended, with the newest of them.
Result<int> ListEvaluations(const RecordName& name, bool json) {
  const auto run = ParseWhole<uint64_t>(name.record);
  ASSIGN_OR_RETURN(auto client, Client::Connect(name.coordinator));
  if (json) {
    ASSIGN_OR_RETURN(const auto status, client.Ask<RunStatus>(GetRun{RunId(*run)}));
    RETURN_IF_ERROR(WriteStdout(StatusJson(status) + "\n"));
    return 0;
  }
  ASSIGN_OR_RETURN(const auto history, FetchHistory(client, RunId(*run), std::chrono::seconds(60)));
  RETURN_IF_ERROR(WriteStdout(ExplainRun(history.status)));
  struct Ending {
    size_t count = 0, newest = 0;
  };
  std::map<std::pair<std::string, std::string>, Ending> endings;
  for (size_t i = 0; i < history.evaluations.size(); ++i) {
    const EvaluationPoint& point = history.evaluations[i];
    Ending& ending = endings[{point.task.value(), point.outcome}];
    ++ending.count;
    ending.newest = i + 1;
  }
  Table table({"task", "outcome", ">evaluations", ">newest"});
  for (const auto& [what, ending] : endings)
    table.Add(
        {what.first, what.second, std::to_string(ending.count), std::to_string(ending.newest)});
  RETURN_IF_ERROR(WriteStdout(Printable(
      table.empty() ? fmt::format("run {}: no evaluations yet\n", *run)
                    : fmt::format("\n{}\n`warpsmith explain {} NUMBER` explains one; they are "
                                  "numbered from 1 to {}\n",
                                  table.ToString(), *run, history.evaluations.size()))));
  return 0;
}

Status CheckReplay(const JudgedCandidate& judged, bool fresh) {
  const Evaluation& evaluation = judged.evaluation;
  if (TraitsOf(evaluation.device.kind).modelled)
    return Fail(ErrorCode::kInvalidInput,
                "nothing was run: the simulated device only models the cost. Use `warpsmith eval` "
                "for a real evaluation");
  if (judged.candidate.empty() || judged.task.reference.empty())
    return Fail(ErrorCode::kInvalidInput,
                "the record lacks the candidate and its task, as records of release 0.1 do: "
                "evaluate the file with `warpsmith eval`");
  if (Sha256Hex(judged.candidate) != evaluation.candidate_hash)
    return Fail(
        ErrorCode::kInvalidInput,
        "the record's candidate does not match its hash: it was changed after the evaluation");
  if (evaluation.seed == 0 && !fresh)
    return Fail(ErrorCode::kInvalidInput,
                "the record has no seed, as records of release 0.1 do not, so its inputs cannot be "
                "reproduced. Use --fresh for a new seed");
  return {};
}

// One that can be judged again.
Result<JudgedCandidate> FindAgain(const RecordName& name, bool fresh) {
  if (!name.evaluation && ParseWhole<uint64_t>(name.record))
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("name an evaluation of the run too: `warpsmith explain {}` lists them",
                            name.record));
  ASSIGN_OR_RETURN(JudgedCandidate judged, FindEvaluation(name));
  RETURN_IF_ERROR(CheckReplay(judged, fresh));
  return judged;
}

// A kernel as `best --export` wrote it, changed since or not: its task stands in the record beside.
Result<JudgedCandidate> FindToProfile(RecordName name) {
  std::filesystem::path file = name.record;
  if (file.extension() != ".cu") return FindAgain(name, true);
  ASSIGN_OR_RETURN(std::string text, ReadFile(file));
  name.record = file.replace_extension(".json").string();
  if (!std::filesystem::exists(file))
    return Fail(ErrorCode::kInvalidInput, fmt::format("no {}, so the kernel's task is unknown: use "
                                                      "`warpsmith eval SUITE TASK FILE --profile`",
                                                      name.record));
  ASSIGN_OR_RETURN(JudgedCandidate judged, FindAgain(name, true));
  judged.candidate = std::move(text);
  return judged;
}

}  // namespace

Result<int> RunExplain(const ExplainOptions& options) {
  if (options.job.has_value() == !options.name.record.empty())
    return Fail(ErrorCode::kInvalidInput, "name a run, a file, or a job with --job");
  if (options.job) {
    ASSIGN_OR_RETURN(auto client, Client::Connect(options.name.coordinator));
    ASSIGN_OR_RETURN(const auto status, client.Ask<JobStatus>(GetJob{JobId(*options.job)}));
    RETURN_IF_ERROR(WriteStdout(options.json ? StatusJson(status) + "\n" : ExplainJob(status)));
    return 0;
  }
  if (!options.name.evaluation && ParseWhole<uint64_t>(options.name.record))
    return ListEvaluations(options.name, options.json);
  ASSIGN_OR_RETURN(const JudgedCandidate judged, FindEvaluation(options.name));
  RETURN_IF_ERROR(WriteStdout(options.json ? EvaluationJson(judged) + "\n" : Explain(judged)));
  return 0;
}

Result<int> RunReplay(const ReplayOptions& options) {
  ASSIGN_OR_RETURN(JudgedCandidate judged, FindAgain(options.name, options.fresh));
  const Evaluation before = judged.evaluation;
  JudgingOrders orders{.task = std::make_shared<const Task>(judged.task),
                       .candidates = {judged.candidate},
                       .depth = before.depth,
                       .show = [&](size_t, const Evaluation& again) -> Status {
                         judged.evaluation = again;
                         return {};
                       }};
  if (!options.fresh) {
    orders.seed = before.seed;
    orders.failed_on = before.failed_on;
  }
  const std::string device = ToString(before.device.kind);
  RETURN_IF_ERROR(options.by_workers
                      ? JudgeByCoordinator(std::move(orders), device, options.name.coordinator)
                      : JudgeHere(std::move(orders), device));
  RETURN_IF_ERROR(WriteStdout(options.json ? EvaluationJson(judged) + "\n"
                                           : Compare(before, judged.evaluation)));
  if (IsInfrastructure(judged.evaluation.outcome))
    return EvaluationStatus(judged.evaluation.outcome);
  return SameVerdict(before, judged.evaluation) ? 0 : 1;
}

Result<int> RunProfile(const ProfileOptions& options) {
  ASSIGN_OR_RETURN(JudgedCandidate judged, FindToProfile(options.name));
  JudgingOrders orders{.task = std::make_shared<const Task>(judged.task),
                       .candidates = {judged.candidate},
                       .depth = Depth::kScreen,
                       .profile = true,
                       .show = [&](size_t, const Evaluation& again) -> Status {
                         judged.evaluation = again;
                         return {};
                       }};
  RETURN_IF_ERROR(options.by_workers ? JudgeByCoordinator(std::move(orders), options.device,
                                                          options.name.coordinator)
                                     : JudgeHere(std::move(orders), options.device));
  const std::string file = options.name.record.ends_with(".cu") ? options.name.record : "-";
  RETURN_IF_ERROR(WriteStdout(options.json ? EvaluationJson(judged) + "\n"
                                           : WithFileName(ShowEvaluation(judged), file)));
  return EvaluationStatus(judged.evaluation.outcome);
}

}  // namespace warpsmith
