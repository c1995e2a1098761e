#include "tools/warpsmith/workspace/workspace.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "common/client/client.h"
#include "common/lowering/imported_files.h"
#include "common/model/candidates/candidate.h"
#include "common/model/devices/device_kind.h"
#include "common/model/episodes/agent_steps.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/runs/run.h"
#include "common/runtime/files.h"
#include "common/suite/text_file.h"
#include "policy/agent/workspace_template.h"
#include "tools/warpsmith/evaluation/eval_inputs.h"
#include "tools/warpsmith/evaluation/judging.h"
#include "tools/warpsmith/evaluation/record.h"
#include "tools/warpsmith/process/programs.h"
#include "tools/warpsmith/shared_flags.h"
#include "tools/warpsmith/workspace/sandbox_settings.h"
#include "tools/warpsmith/workspace/workspace_record.h"

namespace warpsmith {
namespace {

struct WorkspaceOptions {
  EvalOptions eval;  // `suite` is the problem.
  std::vector<std::string> words;
  std::string form;
  int64_t evaluations = 0;
};

struct WorkspaceProblem {
  Task task;
  std::string form;             // It is the default, and the form of `start`.
  WorkspaceFiles start = {};    // It may be empty.
  WorkspaceFiles modules = {};  // They lie beside the problem, so a solution may import them.
};

// Takes the record of a kernel that `optimize` has written, or of any other evaluation.
Result<WorkspaceProblem> ProblemOfRecord(const std::string& file) {
  ASSIGN_OR_RETURN(JudgedCandidate judged, FindEvaluation({.record = file}));
  if (judged.task.id.value().empty())
    return Fail(ErrorCode::kInvalidInput,
                file + " is the record of an evaluation without its task");
  const CandidateForm written = judged.evaluation.form;
  std::string form = written == CandidateForm::kLauncher ? "launcher" : "plan";
  if (written == CandidateForm::kPythonFunction) form = "triton";
  if (written == CandidateForm::kModelNew)
    form = UsesTriton(judged.candidate) ? "triton_model_new" : "model_new";
  return WorkspaceProblem{std::move(judged.task), form, {{MainFileOf(form), judged.candidate}}};
}

// Returns the solution in a folder with CUDA Agent's layout.
Result<WorkspaceFiles> SolutionIn(const std::filesystem::path& folder) {
  WorkspaceFiles files;
  std::error_code error;
  if (!std::filesystem::exists(folder / "model_new.py", error)) return files;
  ASSIGN_OR_RETURN(files["model_new.py"], ReadFile(folder / "model_new.py"));
  for (std::filesystem::recursive_directory_iterator at(folder / "kernels", error), end;
       !error && at != end; at.increment(error)) {
    if (!at->is_regular_file(error)) continue;
    ASSIGN_OR_RETURN(files[at->path().lexically_relative(folder)], ReadFile(at->path()));
  }
  return files;
}

Result<WorkspaceProblem> LoadWorkspaceProblem(const WorkspaceOptions& options) {
  const std::filesystem::path given = options.eval.suite;
  std::error_code error;
  const bool is_folder = std::filesystem::is_directory(given, error);
  const bool is_optimized = is_folder && std::filesystem::exists(given / "kernel.json", error);
  const bool is_record = is_optimized || (HasExtension(given, ".json") && !IsDefinition(given));
  const bool is_suite =
      !is_folder && !is_record && !HasExtension(given, ".py") && !HasExtension(given, ".json");
  if (options.words.size() != (is_suite ? 2 : 1))
    return Fail(ErrorCode::kInvalidInput, "write SUITE TASK DIR, or PROBLEM DIR");
  if (is_record && (options.eval.exact_sizes || options.eval.tolerance ||
                    !options.eval.ops.empty() || !options.eval.host_code.empty() ||
                    !options.eval.rules.protocol.empty() || !options.eval.rules.dtype.empty()))
    return Fail(ErrorCode::kInvalidInput,
                "a record fixes the sizes, the tolerance, --ops and --host-code, "
                "and also --protocol and --dtype");
  if (is_record) return ProblemOfRecord(is_optimized ? given / "kernel.json" : given);

  EvalOptions eval = options.eval;
  eval.files = {options.words.back()};  // LoadEvalTask reads no candidate.
  if (is_suite) eval.task = options.words.front();
  ASSIGN_OR_RETURN(Task task, WithCandidatesInFiles(eval).and_then(LoadEvalTask));
  WorkspaceProblem problem{.form = task.problem ? "model_new" : "plan"};
  if (is_folder) {
    ASSIGN_OR_RETURN(problem.start, SolutionIn(given));
  } else if (!task.problem && !task.starter.empty()) {
    problem.start[MainFileOf(problem.form)] = task.starter;
  }
  if (!is_suite)
    problem.modules = ModulesBesideProblem(
        is_folder ? given : std::filesystem::absolute(given, error).parent_path(), task);
  problem.task = std::move(task);
  return problem;
}

// Returns the device that the instructions describe. A GPU comes before any other.
Result<DeviceFacts> WorkspaceDevice(const EvalOptions& options) {
  std::vector<DeviceFacts> devices;
  if (options.coordinator.empty()) {
    ASSIGN_OR_RETURN(const auto judge, StartJudge(options.device, {}));
    devices = judge->Devices();
  } else {
    ASSIGN_OR_RETURN(auto client, Client::Connect(options.coordinator));
    ASSIGN_OR_RETURN(const auto cluster, client.Ask<ClusterStatus>(GetCluster{}));
    for (const WorkerStatus& worker : cluster.workers)
      devices.insert(devices.end(), worker.devices.begin(), worker.devices.end());
  }
  for (const DeviceTraits& traits : AllDeviceTraits())
    if (const auto found = std::ranges::find(devices, traits.kind, &DeviceFacts::kind);
        found != devices.end() &&
        (options.device == "auto" || options.device == ToString(traits.kind)))
      return *found;
  return Fail(ErrorCode::kUnavailable, options.device == "auto"
                                           ? "the cluster has no worker"
                                           : "no worker has the device " + options.device);
}

// Returns "" if the times are unknown. A task that cannot be judged gets no workspace.
Result<std::string> TimesToBeat(const WorkspaceRecord& record) {
  ASSIGN_OR_RETURN(const WantedEvaluation wanted, ReadCall({"baseline", "{}"}));
  ASSIGN_OR_RETURN(const Evaluation timed, EvaluateInWorkspace(record, wanted));
  const auto* trouble = std::get_if<Infrastructure>(&timed.outcome);
  if (trouble != nullptr && trouble->kind == InfrastructureKind::kBadTask)
    return Fail(ErrorCode::kInvalidInput, trouble->detail);
  const std::string times = IsCorrect(timed.outcome) ? timed.log : "";
  if (!record.opponent || !record.opponent->is_kernel()) return times;
  ASSIGN_OR_RETURN(const Evaluation own,
                   EvaluateInWorkspace(record, {.candidate = record.opponent->source}));
  if (!IsCorrect(own.outcome) && !IsInfrastructure(own.outcome))
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("the module's kernel cannot be the opponent, because it fails this "
                            "task on this device: {}\nMake the workspace from that kernel's own "
                            "record, on the device of the optimization",
                            Describe(own.outcome)));
  return times + OpponentTimeLines(own);
}

// Makes what the module runs the opponent, if `given` is a folder of `optimize` or a file in one.
// Returns a line about that, or "".
std::string ChooseOpponent(const std::filesystem::path& given, WorkspaceRecord& record) {
  std::error_code error;
  const auto folder = std::filesystem::is_directory(given, error) ? given : given.parent_path();
  if (!std::filesystem::exists(folder / "dropin.json", error)) return "";
  record.opponent = OpponentInReport(folder, record.task.id);
  if (!record.opponent)
    return "It scores against PyTorch, because report.json does not say what the module runs for "
           "this task. Repeat `optimize` to score against the module.\n";
  const Opponent& opponent = *record.opponent;
  if (opponent.runs == kCompileBaseline && std::ranges::count(record.against, opponent.runs) == 0)
    record.against.push_back(opponent.runs);
  return fmt::format("It scores against {}.{}{}\n", OpponentTitle(opponent),
                     opponent.note.empty() ? "" : " ", opponent.note);
}

// Adds the modules whose names the workspace does not need, and returns a line that lists them.
std::string AddModules(const WorkspaceFiles& modules, WorkspaceFiles& files) {
  std::vector<std::string> added;
  for (const auto& [path, text] : modules) {
    const std::string first = path.substr(0, path.find('/'));
    if (files.contains(first) || first == "best.py" || first == "inductor.py") continue;
    if (files.emplace(path, text).second) added.push_back(path);
  }
  if (added.empty()) return "";
  return fmt::format("A solution may import these copies of files beside the problem: {}\n",
                     fmt::join(added, ", "));
}

Result<int> RunWorkspace(const WorkspaceOptions& options) {
  const std::filesystem::path folder = options.words.back();
  std::error_code error;
  if (std::filesystem::exists(folder, error) &&
      !(std::filesystem::is_directory(folder, error) && std::filesystem::is_empty(folder, error)))
    return Fail(ErrorCode::kInvalidInput, folder.string() + " exists already; name a new folder");
  RETURN_IF_ERROR(CheckBaselines(BaselinesFor({}, options.eval.against)));
  ASSIGN_OR_RETURN(WorkspaceProblem problem, LoadWorkspaceProblem(options));
  ASSIGN_OR_RETURN(const DeviceFacts device, WorkspaceDevice(options.eval));
  if (CasesOf(problem.task, device.kind).empty())
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("task {} has no case for device {}; choose another --device",
                            problem.task.id.value(), ToString(device.kind)));
  WorkspaceSettings settings{.form = options.form.empty() ? problem.form : options.form,
                             .evaluations = options.evaluations,
                             .queries = {kAgentQueries.begin(), kAgentQueries.end()},
                             .times_holdout = true};
  WorkspaceRecord record{problem.task,
                         MainFileOf(settings.form),
                         ToString(device.kind),
                         options.eval.coordinator,
                         BaselinesFor(problem.task, options.eval.against),
                         options.evaluations};
  const std::string scoring = ChooseOpponent(options.eval.suite, record);
  settings.opponent = OpponentTitle(record.opponent);
  if (record.opponent) settings.opponent_note = record.opponent->note;
  ASSIGN_OR_RETURN(settings.baseline_times, TimesToBeat(record));
  ASSIGN_OR_RETURN(settings.program, OwnProgram("warpsmith"));
  PromptRenderer renderer("");
  ASSIGN_OR_RETURN(const Workspace workspace,
                   RenderWorkspace(renderer, problem.task, device, settings));
  WorkspaceFiles files = settings.form == problem.form ? problem.start : WorkspaceFiles();
  files.insert(workspace.files.begin(), workspace.files.end());
  const std::string modules = AddModules(problem.modules, files);

  RETURN_IF_ERROR(MakeDirectories(folder));
  ASSIGN_OR_RETURN(WorkspaceFiles definition, CreateWorkspaceRecord(folder, record));
  files.merge(definition);
  ASSIGN_OR_RETURN(const std::filesystem::path record_folder, RecordFolderOf(folder));
  files.merge(SandboxSettings(record_folder, !record.coordinator.empty()));
  files["attempts.log"] = "";
  RETURN_IF_ERROR(WriteWorkspaceFiles(folder, files));
  RETURN_IF_ERROR(WriteStdout(fmt::format(
      "wrote the workspace {0} for task {1}{5}\n{4}Start an agent there with this "
      "prompt:\n\n{2}\n\n"
      "Afterwards, `warpsmith attempt best {0}` prints its best kernel.\nThe digest of its task "
      "and settings is {3}.\n",
      folder.string(), problem.task.id.value(), workspace.prompt, record.digest, scoring + modules,
      ProtocolClause(problem.task.protocol))));
  return 0;
}

}  // namespace

void AddWorkspace(CLI::App* app, Invocation* action) {
  auto [command, options] = Add<WorkspaceOptions>(
      app, action, "workspace", "make a folder in which a coding agent writes a kernel",
      "warpsmith workspace problem.py work\n  warpsmith workspace suites/starter.yaml softmax_rows "
      "work --coordinator HOST:7411\n  warpsmith workspace optimized/kernel_2.json work\n\nThe "
      "command executes the problem's Python code. See docs/agents.md.",
      "0 success; 2 bad input; 3 missing dependency; 4 the cluster or its device is "
      "unavailable;\n5 "
      "out of disk; 70 internal error.",
      RunWorkspace);
  EvalOptions& eval = options->eval;
  command
      ->add_option("PROBLEM", eval.suite,
                   "a suite, a KernelBench problem, a folder with a model.py, or a folder or "
                   "kernel record of optimize")
      ->required();
  command->add_option("DIR", options->words, "the new folder; after a suite, its task comes first")
      ->required()
      ->expected(1, 2);
  command
      ->add_option("--form", options->form,
                   "form of the kernel (default: model_new for a KernelBench problem, else plan)")
      ->check(CLI::IsMember({"plan", "launcher", "model_new", "triton", "triton_model_new"}));
  command
      ->add_option("--evaluations", options->evaluations,
                   "how many kernels the commands may evaluate (default: no limit)")
      ->check(CLI::Range(1, 1'000'000));
  command->add_flag("--exact-sizes", eval.exact_sizes, "use a problem's own sizes on the host too");
  command->add_option("--tolerance", eval.tolerance,
                      "one number as rtol and atol (default: the task's)");
  AddProtocol(command, &eval.rules);
  AddOps(command, &eval.ops);
  AddHostCode(command, &eval.host_code);
  command
      ->add_option(
          "--against", eval.against,
          "also time these baselines: compile,max-autotune (default: the protocol's; eager: none)")
      ->delimiter(',')
      ->allow_extra_args(false);
  command->add_option("--device", eval.device, "device to evaluate on")
      ->check(CLI::IsMember(Texts(RealDeviceWords())))
      ->capture_default_str();
  command->add_option("--coordinator", eval.coordinator,
                      "evaluate on this coordinator's workers instead of this machine");
}

}  // namespace warpsmith
