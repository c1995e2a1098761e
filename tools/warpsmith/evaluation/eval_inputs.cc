#include "tools/warpsmith/evaluation/eval_inputs.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <string_view>
#include <utility>

#include "common/lowering/imported_files.h"
#include "common/lowering/own_suite.h"
#include "common/lowering/problem_import.h"
#include "common/model/tensors/tolerance.h"
#include "common/serving/core/reply_json.h"
#include "common/suite/suite_file.h"
#include "common/suite/text_file.h"
#include "common/wire/from_json.h"
#include "tools/warpsmith/shared_flags.h"
#include "tools/warpsmith/tasks/data_sets.h"
#include "tools/warpsmith/tasks/find_task.h"
#include "tools/warpsmith/tasks/shipped_files.h"
#include "tools/warpsmith/workspace/workspace_record.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

constexpr size_t kMaxTaskNameBytes = 64;
constexpr std::string_view kFolderProblem = "model.py";

std::string TaskNameOf(const fs::path& problem) {
  std::error_code error;
  const fs::path named = problem.filename() == kFolderProblem
                             ? fs::weakly_canonical(problem, error).parent_path()
                             : problem;
  std::string name = named.stem().string().substr(0, kMaxTaskNameBytes);
  std::ranges::replace_if(
      name, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-'; }, '_');
  return name.empty() ? "problem" : name;
}

Result<Task> ImportedTask(const std::string& path, const ProblemSettings& settings) {
  ASSIGN_OR_RETURN(const std::string source, ReadTextFile(path, kMaxProblemBytes));
  const auto text = ImportOwnProblem(source, settings);
  if (!text) return Wrap(text.error(), path);
  ASSIGN_OR_RETURN(Suite suite,
                   ParseSuite(*text, "the task of " + path, [](const std::string& name) {
                     return Result<std::string>(Fail(ErrorCode::kNotFound, name));
                   }));
  Task task = std::move(suite.tasks.front());
  task.id = TaskId(suite.name + "/" + TaskNameOf(path));
  return task;
}

Result<Task> TaskOfDefinition(const std::string& path, const ProblemSettings& settings) {
  ASSIGN_OR_RETURN(const TempDirectory folder, UnpackDataSet(path));
  std::error_code error;
  for (const auto& entry : fs::recursive_directory_iterator(folder.path(), error))
    if (entry.path().extension() == ".py") return ImportedTask(entry.path(), settings);
  return Fail(ErrorCode::kInternal, path + " was unpacked into no problem");
}

// A workspace has CUDA Agent's layout too, but keeps the rules that it was made with.
ProtocolOptions RulesOfFolder(const fs::path& folder) {
  const Json definition = ParseServerJson(ReadFile(folder / kDefinitionFile).value_or(""));
  Task task;
  if (!definition.contains("task") || !FromJson(definition["task"], task))
    return {.protocol = ToString(Protocol::kCudaAgent)};
  const std::string binding = task.problem.value_or(KernelBenchProblem()).binding;
  return {ToString(task.protocol), TextIn(ParseServerJson(binding), "dtype")};
}

fs::path FolderOf(const fs::path& path) {
  std::error_code error;
  return fs::is_directory(path, error) ? path : path.parent_path();
}

}  // namespace

// A suite may be JSON too, but has no `axes`.
bool IsDefinition(const std::string& path) {
  if (IsGpuModeProblem(path)) return true;
  return HasExtension(path, ".json") &&
         ParseServerJson(ReadFile(path).value_or("")).contains("axes");
}

Result<EvalOptions> WithCandidatesInFiles(EvalOptions options) {
  std::error_code error;
  const bool folder = fs::is_directory(options.suite, error);
  if (!folder && !HasExtension(options.suite, ".py") && !IsDefinition(options.suite)) {
    if (options.task.empty() || options.files.empty())
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("{} is required; write SUITE TASK FILE, or PROBLEM.py SOLUTION.py",
                              options.task.empty() ? "task" : "file"));
    if (options.exact_sizes)
      return Fail(ErrorCode::kInvalidInput,
                  "--exact-sizes needs a KernelBench problem; use --case with a suite");
    ASSIGN_OR_RETURN(options.suite, FindSuiteFile(options.suite));
    for (std::string& file : options.files) file = OwnOrShippedFile(file);
    return options;
  }
  if (!options.task.empty())
    options.files.insert(options.files.begin(), std::exchange(options.task, {}));
  if (folder && IsGpuModeProblem(options.suite)) {
    if (options.files.empty()) options.files = {fs::path(options.suite) / "submission.py"};
  } else if (folder) {
    if (options.files.empty()) options.files = {options.suite};
    const ProtocolOptions own = RulesOfFolder(options.suite);
    if (options.rules.protocol.empty()) options.rules.protocol = own.protocol;
    if (options.rules.dtype.empty()) options.rules.dtype = own.dtype;
    options.suite = fs::path(options.suite) / kFolderProblem;
  }
  if (options.files.empty())
    return Fail(ErrorCode::kInvalidInput, "file is required; write PROBLEM.py SOLUTION.py");
  return options;
}

Result<Task> LoadEvalTask(const EvalOptions& options) {
  const auto load = [&]() -> Result<Task> {
    const ProblemSettings settings = SettingsOf(options.rules, options.exact_sizes);
    if (options.task.empty())
      return IsDefinition(options.suite) ? TaskOfDefinition(options.suite, settings)
                                         : ImportedTask(options.suite, settings);
    ASSIGN_OR_RETURN(const Suite suite, LoadOwnSuite(options.suite));
    ASSIGN_OR_RETURN(Task task, FindTask(suite, options.task));
    RETURN_IF_ERROR(CheckFixedRules(options.rules, task));
    return task;
  };
  RETURN_IF_ERROR(CheckTolerance(options.tolerance));
  ASSIGN_OR_RETURN(Task task, load());
  SetTolerance(task, options.tolerance);
  task.ops = ParseWord<LibraryUse>(options.ops).value_or(task.ops);
  task.host_code = ParseWord<HostCode>(options.host_code).value_or(task.host_code);
  return task;
}

Result<std::string> WithFilesBeside(const EvalOptions& options, const Task& task,
                                    const std::string& file, std::string candidate) {
  const std::array folders{FolderOf(file == "-" ? options.suite : file), FolderOf(options.suite)};
  return WithImportedFiles(std::move(candidate), task, folders);
}

}  // namespace warpsmith
