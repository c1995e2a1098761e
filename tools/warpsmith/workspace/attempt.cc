#include <fmt/format.h>

#include <memory>
#include <utility>

#include "common/episode/tool_work.h"
#include "common/runtime/files.h"
#include "common/suite/candidate_files.h"
#include "policy/agent/workspace_folder.h"
#include "tools/warpsmith/evaluation/judging.h"
#include "tools/warpsmith/terminal/show.h"
#include "tools/warpsmith/workspace/workspace.h"
#include "tools/warpsmith/workspace/workspace_record.h"

namespace warpsmith {
namespace {

struct AttemptOptions {
  std::string command;
  std::string folder = ".";
  std::string file;
};

Result<int> PrintBestAttempt(const std::string& folder) {
  ASSIGN_OR_RETURN(const AttemptLog log, LoadAttempts(folder));
  fmt::print(stderr, "{}{}\n", log.text(), log.Standing());
  if (!log.best()) return 1;
  RETURN_IF_ERROR(WriteStdout(log.best()->source));
  return 0;
}

Result<int> RunAttempt(const AttemptOptions& options) {
  ASSIGN_OR_RETURN(const WorkspaceRecord record, LoadWorkspaceRecord(options.folder));
  if (options.command == "best") return PrintBestAttempt(options.folder);
  const std::string file = options.file.empty() ? record.main_file : options.file;
  ASSIGN_OR_RETURN(const std::string candidate, ReadWorkspaceCandidate(options.folder, file));
  const ToolRequest request = EvaluationRequest(options.command, candidate);
  ASSIGN_OR_RETURN(const WantedEvaluation wanted, ReadCall(request));
  ASSIGN_OR_RETURN(const Evaluation evaluation, EvaluateInWorkspace(record, wanted));
  const ToolCall attempt = AnswerOfCall(request, wanted, evaluation);
  RETURN_IF_ERROR(SaveAttempt(options.folder, attempt));
  ASSIGN_OR_RETURN(const AttemptLog log, LoadAttempts(options.folder));
  RETURN_IF_ERROR(WriteStdout(WithFileName(attempt.result, file) + "\n" + log.Standing() + "\n"));
  RETURN_IF_ERROR(WriteWorkspaceFiles(
      options.folder,
      RecordCopies(record.main_file, log.text(), log.best() ? log.best()->source : "")));
  return EvaluationStatus(evaluation.outcome);
}

}  // namespace

Result<Evaluation> EvaluateInWorkspace(const WorkspaceRecord& record,
                                       const WantedEvaluation& wanted) {
  Evaluation result;
  // No later confirmation corrects the best record here, so a timing is more than a screening.
  JudgingOrders orders{.task = std::make_shared<const Task>(record.task),
                       .candidates = {wanted.candidate},
                       .depth = wanted.depth == Depth::kVerify ? Depth::kVerify : Depth::kMeasure,
                       .profile = wanted.profile,
                       .against = record.against,
                       .show = [&](size_t, const Evaluation& evaluation) {
                         result = evaluation;
                         return Status();
                       }};
  RETURN_IF_ERROR(record.coordinator.empty()
                      ? JudgeHere(std::move(orders), record.device)
                      : JudgeByCoordinator(std::move(orders), record.device, record.coordinator));
  return result;
}

void AddAttempt(CLI::App* app, Invocation* action) {
  auto [command, options] = Add<AttemptOptions>(
      app, action, "attempt", "evaluate the kernel of a workspace, or print its best one",
      "warpsmith attempt measure work\n  warpsmith attempt best work > kernel.cu\n\nSee "
      "docs/agents.md.",
      "0 correct; 1 the kernel failed, or none has been correct; 2 bad input;\n3 missing "
      "dependency; 4 device or server unavailable; 5 out of disk or memory;\n6 the record is "
      "damaged; 70 internal error.",
      RunAttempt);
  command->add_option("COMMAND", options->command, "what to do")
      ->check(CLI::IsMember({"verify", "measure", "profile", "best"}))
      ->required();
  command->add_option("DIR", options->folder, "the workspace")->capture_default_str();
  command->add_option("FILE", options->file, "a kernel in that folder (default: the workspace's)");
}

}  // namespace warpsmith
