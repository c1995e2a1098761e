#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>
#include <utility>

#include "common/episode/tool_work.h"
#include "common/lowering/imported_files.h"
#include "common/model/episodes/agent_steps.h"
#include "common/serving/core/reply_json.h"
#include "generator/aten/shell/default_kernels.h"
#include "policy/agent/workspace_flags.h"
#include "policy/agent/workspace_template.h"
#include "tools/warpsmith/evaluation/judging.h"
#include "tools/warpsmith/terminal/show.h"
#include "tools/warpsmith/workspace/sandbox_settings.h"
#include "tools/warpsmith/workspace/workspace.h"
#include "tools/warpsmith/workspace/workspace_copy.h"
#include "tools/warpsmith/workspace/workspace_record.h"

namespace warpsmith {
namespace {

// `wanted` has at least one entry, and they differ only in their sources.
Status JudgeInWorkspace(const WorkspaceRecord& record, const std::vector<WantedEvaluation>& wanted,
                        std::function<Status(size_t, const Evaluation&)> show) {
  const WantedEvaluation& first = wanted.front();
  const bool needs_baselines =
      first.query == TaskQuery::kNone || first.query == TaskQuery::kBaseline;
  // No later confirmation corrects the best record here, so a timing is more than a screening.
  JudgingOrders orders{.task = std::make_shared<const Task>(record.task),
                       .depth = first.depth == Depth::kVerify ? Depth::kVerify : Depth::kMeasure,
                       .profile = first.profile,
                       .against = needs_baselines ? record.against : std::vector<std::string>(),
                       .look = first.look,
                       .only_case = first.only_case,
                       .query = first.query,
                       .open_generator = OpenDefaultKernels,
                       .show = std::move(show)};
  for (const WantedEvaluation& one : wanted) orders.candidates.push_back(one.candidate);
  return record.coordinator.empty()
             ? JudgeHere(std::move(orders), record.device)
             : JudgeByCoordinator(std::move(orders), record.device, record.coordinator);
}

// The attempts of a workspace on this machine lie in its record.
class RecordedAttempts : public AttemptService {
 public:
  RecordedAttempts(std::string folder, WorkspaceRecord record)
      : folder_(std::move(folder)), record_(std::move(record)) {}

  Result<WorkspaceState> State() override {
    ASSIGN_OR_RETURN(AttemptLog attempts, LoadAttempts(folder_, record_));
    const DeviceKind device = ParseWord<DeviceKind>(record_.device).value_or(DeviceKind::kHost);
    return WorkspaceState{
        RulesOfWorkspace(record_.task, device, record_.main_file, record_.evaluations),
        std::move(attempts)};
  }

  Status Run(const std::vector<ToolRequest>& given, const Show& show) override {
    RETURN_IF_ERROR(RecordFolderOf(folder_).and_then(AdaptToSandbox));
    std::vector<WantedEvaluation> wanted;
    std::vector<ToolRequest> calls;
    for (const ToolRequest& call : given) {
      ASSIGN_OR_RETURN(calls.emplace_back(), WithImports(call));
      ASSIGN_OR_RETURN(wanted.emplace_back(), ReadCall(calls.back()));
    }
    const std::optional<Opponent>& opponent = record_.opponent;
    const bool has_kernel = opponent && opponent->is_kernel();
    Evaluation of_opponent;
    if (has_kernel && wanted.front().query == TaskQuery::kBaseline) {
      ASSIGN_OR_RETURN(of_opponent, EvaluateInWorkspace(record_, {.candidate = opponent->source}));
    }
    // The opponent runs in the same job, so that both meet the same conditions. It is no attempt.
    const size_t first = has_kernel && wanted.front().depth != Depth::kVerify ? 1 : 0;
    std::vector<WantedEvaluation> job = wanted;
    if (first > 0) job.insert(job.begin(), wanted.front())->candidate = opponent->source;
    return JudgeInWorkspace(
        record_, job, [&](size_t index, const Evaluation& evaluation) -> Status {
          if (index < first) {
            of_opponent = evaluation;
            return {};
          }
          const size_t i = index - first;
          ToolCall call = AnswerOfCall(calls[i], wanted[i], evaluation);
          OpponentTiming timing;
          if (opponent && call.speedup > 0)
            timing = CompareWithOpponent(*opponent, of_opponent, wanted[i], evaluation, call);
          if (has_kernel && wanted[i].query == TaskQuery::kBaseline)
            call.result += OpponentTimeLines(of_opponent);
          if (wanted[i].query == TaskQuery::kNone)
            RETURN_IF_ERROR(SaveAttempt(folder_, call, timing));
          return show({call, EvaluationStatus(evaluation.outcome)});
        });
  }

 private:
  // The imported files become a part of the recorded kernel, so editing one makes another kernel.
  Result<ToolRequest> WithImports(const ToolRequest& call) const {
    Json arguments = ParseServerJson(call.arguments);
    if (!arguments.contains("candidate")) return call;
    const std::array folders{std::filesystem::path(folder_)};
    ASSIGN_OR_RETURN(const std::string source,
                     WithImportedFiles(TextIn(arguments, "candidate"), record_.task, folders,
                                       MarkerStyle::kSlashes));
    arguments["candidate"] = source;
    return ToolRequest{call.name, JsonLine(arguments)};
  }

  const std::string folder_;
  const WorkspaceRecord record_;
};

Result<int> RunAttempt(const WorkspaceCommand& command) {
  if (command.name != "best") RETURN_IF_ERROR(AdoptWorkspaceCopy(command.folder));
  ASSIGN_OR_RETURN(WorkspaceRecord record, LoadWorkspaceRecord(command.folder));
  if (const std::string claimed = ClaimedDigest(command.folder);
      !claimed.empty() && claimed != record.digest)
    fmt::print(stderr,
               "The folder .warpsmith is not this workspace's, so it has no effect. To work on its "
               "task, copy the workspace to a new path.\n");
  if (command.name == "best" && record.imported)
    fmt::print(
        stderr,
        "This workspace was made elsewhere, so its task came from its own files. The task is "
        "unchanged only if `warpsmith workspace` printed the digest {}.\n",
        record.digest);
  // Commands that run at once would each find the same evaluations left.
  UniqueFd budget_lock;
  if (record.evaluations > 0 && std::ranges::count(kAgentEvaluations, command.name) > 0) {
    RETURN_IF_ERROR(RecordFolderOf(command.folder).and_then(AdaptToSandbox));
    ASSIGN_OR_RETURN(budget_lock, LockWorkspaceRecord(command.folder));
  }
  RecordedAttempts service(command.folder, std::move(record));
  return RunWorkspaceCommand(command, service);
}

}  // namespace

Result<Evaluation> EvaluateInWorkspace(const WorkspaceRecord& record,
                                       const WantedEvaluation& wanted) {
  Evaluation result;
  RETURN_IF_ERROR(JudgeInWorkspace(record, {wanted}, [&](size_t, const Evaluation& evaluation) {
    result = evaluation;
    return Status();
  }));
  return result;
}

void AddAttempt(CLI::App* app, Invocation* action) {
  auto [command, options] = Add<WorkspaceCommand>(
      app, action, "attempt", "run a command of a workspace, or print its best kernel",
      "warpsmith attempt measure work\n  warpsmith attempt measure work --sweep TILE=8,16\n  "
      "warpsmith attempt best work > kernel.cu\n\nSee docs/agents.md.",
      "0 correct; 1 a kernel failed, or none has been correct; 2 bad input;\n3 missing "
      "dependency; 4 device or server unavailable; 5 out of disk or memory;\n6 the record is "
      "damaged; 70 internal error.",
      RunAttempt);
  AddWorkspaceCommandFlags(*command, *options);
}

}  // namespace warpsmith
