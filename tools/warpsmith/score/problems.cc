#include "tools/warpsmith/score/problems.h"

#include <fmt/format.h>
#include <sched.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <sstream>
#include <thread>
#include <tuple>
#include <utility>

#include "common/base/parse.h"
#include "common/lowering/problem_import.h"
#include "common/model/tasks/task.h"
#include "common/model/tensors/tolerance.h"
#include "common/runtime/files.h"
#include "common/runtime/run_to_end.h"
#include "common/runtime/sha256.h"
#include "common/serving/core/reply_json.h"
#include "common/suite/text_file.h"
#include "common/wire/meaning.h"
#include "tools/warpsmith/evaluation/answer_names.h"
#include "tools/warpsmith/process/programs.h"
#include "tools/warpsmith/shared_flags.h"
#include "tools/warpsmith/tasks/data_sets.h"
#include "tools/warpsmith/tasks/references.h"
#include "tools/warpsmith/tasks/shipped_files.h"
#include "tools/warpsmith/terminal/display.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

// Level 4 downloads models from the Hugging Face hub, so a user must ask for it.
constexpr uint64_t kLastDefaultLevel = 3;
constexpr int kMaxImports = 8;  // Each running import holds PyTorch in memory.

ScoreProblem ProblemOfFile(const fs::path& file) {
  std::error_code error;
  const std::string level =
      ScoreSlug(fs::absolute(file, error).lexically_normal().parent_path().filename());
  return {.id = TaskId(level + "/" + ScoreSlug(file.stem())), .level = level, .file = file};
}

Result<std::vector<ScoreProblem>> ProblemsInFolder(const fs::path& folder) {
  std::vector<ScoreProblem> problems;
  std::error_code error;
  for (fs::recursive_directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().filename();
    if (name.starts_with('.') || name.starts_with("__"))
      at.disable_recursion_pending();
    else if (HasExtension(name, ".py"))
      problems.push_back(ProblemOfFile(at->path()));
  }
  if (error)
    return Fail(ErrorCode::kInvalidInput, folder.string() + " cannot be read: " + error.message());
  std::ranges::sort(problems, {}, [](const ScoreProblem& problem) {
    return std::tuple(problem.level, ProblemNumber(problem.id), problem.id);
  });
  if (const auto twin = std::ranges::adjacent_find(problems, {}, &ScoreProblem::id);
      twin != problems.end())
    return Fail(ErrorCode::kInvalidInput,
                fmt::format("{} and {} would both be the task {}; rename one", twin->file.string(),
                            std::next(twin)->file.string(), twin->id.value()));
  return problems;
}

Result<std::vector<ScoreProblem>> ProblemsInSuite(const std::string& file) {
  ASSIGN_OR_RETURN(Suite suite, LoadNamedSuite(file));
  std::vector<ScoreProblem> problems;
  problems.reserve(suite.tasks.size());
  for (Task& task : suite.tasks)
    problems.push_back({.id = task.id,
                        .level = LevelOfTask(task.id, task.tags),
                        .digest = Sha256Hex(MeaningText(task)),
                        .task = std::move(task)});
  return problems;
}

// A selector is a number, a range such as 1-10, or a name.
bool Selects(const std::string& selector, const ScoreProblem& problem) {
  const size_t dash = selector.find('-');
  const auto first = ParseWhole<uint64_t>(selector.substr(0, dash));
  const auto last = ParseWhole<uint64_t>(selector.substr(dash + 1));
  if (!first || !last) return std::ranges::count(problem.Names(), selector) > 0;
  const auto number = ProblemNumber(problem.id);
  return number && *number >= *first && *number <= *last;
}

Status Choose(const ScoreOptions& options, bool is_clone, std::vector<ScoreProblem> all,
              FoundProblems& found) {
  for (ScoreProblem& problem : all) {
    const auto level = LevelNumber(problem.level);
    const bool in_level = options.levels.empty()
                              ? !is_clone || (level && *level <= kLastDefaultLevel)
                              : level && std::ranges::count(options.levels, *level) > 0;
    const bool named = options.chosen.empty() ||
                       std::ranges::any_of(options.chosen, [&](const std::string& selector) {
                         return Selects(selector, problem);
                       });
    (in_level && named ? found.chosen : found.left_out).push_back(std::move(problem));
  }
  for (const std::string& selector : options.chosen)
    if (std::ranges::none_of(found.chosen, [&](const auto& one) { return Selects(selector, one); }))
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("--problems: {} has no problem {}{}", options.problems, selector,
                              options.levels.empty() ? "" : " in the chosen levels"));
  for (const uint64_t level : options.levels)
    if (std::ranges::none_of(found.chosen,
                             [&](const auto& one) { return LevelNumber(one.level) == level; }))
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("--level: {} has no problem in level {}", options.problems, level));
  if (!found.chosen.empty()) return {};
  return Fail(ErrorCode::kInvalidInput,
              options.problems +
                  " holds no problem: name a KernelBench clone, a folder of Python "
                  "problems, or a suite file");
}

// Writes the problem's suite to `suite_file`. The task keeps the id that it has there.
Status ImportProblem(ScoreProblem& problem, const ProblemSettings& settings,
                     const fs::path& suite_file) {
  ASSIGN_OR_RETURN(const std::string source, ReadTextFile(problem.file, kMaxProblemBytes));
  problem.digest = Sha256Hex(source);
  ASSIGN_OR_RETURN(const std::string text, ImportOwnProblem(source, settings));
  RETURN_IF_ERROR(WriteFileAtomically(suite_file, text, Sync::kNo));
  ASSIGN_OR_RETURN(Suite suite, LoadSuite(suite_file));
  problem.task = std::move(suite.tasks.front());
  return {};
}

// Returns the suite files of the problems that became tasks.
Result<std::vector<std::string>> ImportProblems(const std::vector<ScoreProblem*>& problems,
                                                const ProblemSettings& settings,
                                                const fs::path& folder) {
  std::atomic<size_t> next = 0;
  std::mutex mutex;  // It guards the four variables that follow.
  Display display(stderr);
  size_t finished = 0;
  std::vector<std::string> files;
  Status status;
  const auto import_some = [&] {
    for (size_t i = next++; i < problems.size(); i = next++) {
      const fs::path file = folder / fmt::format("{}.yaml", i);
      const Status imported = ImportProblem(*problems[i], settings, file);
      const std::scoped_lock lock(mutex);
      if (imported) {
        files.push_back(file);
      } else if (const ErrorCode code = imported.error().code;
                 code == ErrorCode::kInvalidInput || code == ErrorCode::kNotFound) {
        problems[i]->unusable = imported.error().message;
      } else {
        status = imported;
        next = problems.size();
      }
      display.Show(fmt::format("importing: {} of {} problems", ++finished, problems.size()));
    }
  };
  display.Show(fmt::format("importing {} problems", problems.size()));
  cpu_set_t cores{};
  ::sched_getaffinity(0, sizeof cores, &cores);
  std::vector<std::jthread> threads(
      static_cast<size_t>(std::clamp(CPU_COUNT(&cores), 1, kMaxImports)));
  for (std::jthread& thread : threads) thread = std::jthread(import_some);
  threads.clear();
  display.End();
  if (!status) return tl::unexpected(status.error());
  return files;
}

// Returns the first error of each task that fails the lint, by the task's id.
Result<std::map<std::string, std::string>> LintErrors(const std::vector<std::string>& suites,
                                                      const std::string& device) {
  ASSIGN_OR_RETURN(const std::string oracle, OwnProgram("warpsmith-oracle"));
  SubprocessOptions lint{.argv = {oracle, "--lint-json", device}};
  lint.argv.insert(lint.argv.end(), suites.begin(), suites.end());
  ASSIGN_OR_RETURN(const EndedChild child, RunToEnd(lint, {.capture = {1}}));
  std::map<std::string, std::string> errors;
  std::istringstream lines(child.captured.at(1));
  for (std::string line; std::getline(lines, line);) {
    const Json finding = ParseServerJson(line);
    if (const Json* warning = Member(finding, "warning", Json::value_t::boolean);
        warning != nullptr && !warning->get<bool>())
      errors.emplace(TextIn(finding, "task"), TextIn(finding, "text"));
  }
  if (child.status == 0 || (child.signal == 0 && !errors.empty())) return errors;
  return Fail(ErrorCode::kMissing,
              fmt::format("the problems' references cannot be run on the device {} (status {}, "
                          "signal {}): run `warpsmith doctor`",
                          device, child.status, child.signal));
}

}  // namespace

Result<FoundProblems> FindProblems(const ScoreOptions& options) {
  FoundProblems found;
  std::vector<ScoreProblem> all;
  std::error_code error;
  fs::path given = options.problems;
  // A suite may be JSON too.
  if (!fs::is_directory(given / "KernelBench" / "level1", error) && IsDataSet(given) &&
      (!HasExtension(given, ".json") ||
       ParseServerJson(ReadFile(given).value_or("")).contains("axes"))) {
    ASSIGN_OR_RETURN(found.unpacked, UnpackDataSet(given));
    given = found.unpacked.path();
  }
  const bool is_root = fs::is_directory(given / "KernelBench" / "level1", error);
  const bool is_clone = is_root || fs::is_directory(given / "level4", error);
  if (fs::is_directory(given, error)) {
    ASSIGN_OR_RETURN(all, ProblemsInFolder(is_root ? given / "KernelBench" : given));
  } else if (HasExtension(given, ".py") && fs::exists(given, error)) {
    all = {ProblemOfFile(given)};
  } else {
    if (options.exact_sizes)
      return Fail(ErrorCode::kInvalidInput,
                  "--exact-sizes needs KernelBench problems; a suite has its own cases");
    ASSIGN_OR_RETURN(found.suite_file, FindSuiteFile(options.problems));
    ASSIGN_OR_RETURN(all, ProblemsInSuite(found.suite_file));
    for (const ScoreProblem& problem : all)
      RETURN_IF_ERROR(CheckFixedRules(options.rules, *problem.task));
  }
  RETURN_IF_ERROR(Choose(options, is_clone, std::move(all), found));
  return found;
}

Status PrepareProblems(const ScoreOptions& options, const std::string& suite_file,
                       ScoreSheet& sheet) {
  std::vector<ScoreProblem*> wanted;
  for (ScoreProblem& problem : sheet.problems)
    if (options.answers.empty() || !problem.answers.empty()) wanted.push_back(&problem);
  ASSIGN_OR_RETURN(const TempDirectory scratch, TempDirectory::Make("warpsmith-score"));
  std::vector<std::string> suites{suite_file};
  if (suite_file.empty()) {
    ASSIGN_OR_RETURN(suites, ImportProblems(wanted, SettingsOf(options.rules, options.exact_sizes),
                                            scratch.path()));
  }
  std::erase_if(wanted, [](const ScoreProblem* problem) { return !problem->task; });
  std::vector<const Task*> tasks;
  tasks.reserve(wanted.size());
  for (const ScoreProblem* problem : wanted) tasks.push_back(&*problem->task);

  const DeviceKind kind = ParseWord<DeviceKind>(sheet.device).value_or(DeviceKind::kHost);
  std::map<std::string, std::string> errors;
  if (!TraitsOf(kind).modelled && CanRunReferences() && !PassedLintEarlier(tasks, sheet.device)) {
    ASSIGN_OR_RETURN(errors, LintErrors(suites, sheet.device));
  }
  for (ScoreProblem* problem : wanted) {
    Task& task = *problem->task;
    if (const auto error = errors.find(task.id.value()); error != errors.end())
      problem->unusable = error->second;
    else if (std::ranges::count(CasesOf(task, kind), CaseRole::kTrain, &Case::role) == 0)
      problem->unusable = "it has no train case for the device " + sheet.device;
    task.id = problem->id;
    SetTolerance(task, options.tolerance);
    task.host_code = ParseWord<HostCode>(options.host_code).value_or(task.host_code);
  }
  return {};
}

}  // namespace warpsmith
