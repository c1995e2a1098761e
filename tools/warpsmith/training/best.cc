// warpsmith best: the best kernels of a run.
#include <fmt/format.h>

#include <filesystem>
#include <set>

#include "common/client/client.h"
#include "common/client/json.h"
#include "common/client/paging.h"
#include "common/model/candidates/candidate.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "common/runtime/files.h"
#include "tools/warpsmith/commands.h"
#include "tools/warpsmith/terminal/show.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

// "starter/softmax_rows" -> "starter-softmax_rows", and another name where that is `taken`: a/b-c
// and a-b/c are two tasks. Ids from a coordinator are not trusted as paths.
std::string FileName(const TaskId& task, std::set<std::string>* taken) {
  std::string name = task.value();
  for (char& c : name)
    if (std::isalnum(static_cast<unsigned char>(c)) == 0 && c != '_' && c != '-') c = '-';
  while (!taken->insert(name).second) name += "-";
  return name;
}

}  // namespace

Result<int> RunBest(const BestOptions& options) {
  ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
  ASSIGN_OR_RETURN(const RunId run, ChosenRun(client, options.run));
  ASSIGN_OR_RETURN(const auto best, FetchBestTable(client, run, std::chrono::seconds(30)));
  const auto tell = [&](const std::string& text) {
    return options.json ? Status() : WriteStdout(text);
  };
  if (options.json) RETURN_IF_ERROR(WriteStdout(BestJson(best) + "\n"));
  RETURN_IF_ERROR(tell(
      best.rows.empty()
          ? fmt::format(
                "run {0}: no evaluations yet; `warpsmith status {0}` shows what it waits for\n",
                run.value())
          : fmt::format("run {}: the best correct kernel of each task. speed-up: confirmed by a "
                        "fresh measurement after the run;\nscreened: the best of many short "
                        "timings, which is biased upward\n{}",
                        run.value(), ShowBest(best))));
  // Which kernels would stand there, had they survived.
  ASSIGN_OR_RETURN(const auto status, client.Ask<RunStatus>(GetRun{run}));
  if (status.state == RunState::kComplete && !status.problem.empty())
    RETURN_IF_ERROR(tell(Printable(status.problem) + "\n"));
  if (options.export_directory.empty()) return 0;
  const std::filesystem::path directory(options.export_directory);
  size_t written = 0;
  std::set<std::string> names;
  for (const auto& row : best.rows) {
    if (row.candidate.empty()) continue;
    // It is no correct kernel: the table has it only to say so.
    const Evaluation* second = row.confirmation ? &*row.confirmation : nullptr;
    if (second && IsRewarded(second->outcome) && !IsCorrect(second->outcome)) continue;
    const auto stem = directory / FileName(row.task, &names);
    const char* extension =
        IsPythonForm(row.evaluation.form) && UsesTriton(row.candidate) ? ".py" : ".cu";
    // The store keeps the originals, and a sync for each file would dominate a large export.
    RETURN_IF_ERROR(WriteFileAtomically(stem.string() + extension, row.candidate, Sync::kNo));
    // Whole, so that it can be run again; a row without a number has the evaluation alone.
    std::string record = EvaluationJson(row.evaluation);
    if (row.number > 0) {
      ASSIGN_OR_RETURN(auto judged, client.Ask<JudgedCandidate>(GetEvaluation{run, row.number}));
      if (second && IsCorrect(second->outcome)) judged.evaluation = *second;
      record = EvaluationJson(judged);
    }
    RETURN_IF_ERROR(WriteFileAtomically(stem.string() + ".json", record + "\n", Sync::kNo));
    ++written;
  }
  RETURN_IF_ERROR(
      tell(fmt::format("{} kernels with their records are in {}\n", written, directory.string())));
  return 0;
}

}  // namespace warpsmith
