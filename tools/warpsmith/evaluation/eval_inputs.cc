#include "tools/warpsmith/evaluation/eval_inputs.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <string_view>
#include <utility>

#include "common/lowering/own_suite.h"
#include "common/lowering/problem_import.h"
#include "common/model/tolerance.h"
#include "common/suite/source_encoding.h"
#include "common/suite/suite_file.h"
#include "common/suite/text_file.h"
#include "tools/warpsmith/tasks/find_task.h"
#include "tools/warpsmith/tasks/shipped_files.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

// A longer source is read whole only to be rejected, as the contract says.
constexpr size_t kMaxSourceFileBytes = size_t{16} << 20;
constexpr size_t kMaxTaskNameBytes = 64;
constexpr std::string_view kFolderProblem = "model.py";
constexpr std::string_view kFolderSolution = "model_new.py";
constexpr std::array<std::string_view, 7> kSourceExtensions = {".cu",  ".cuh", ".cpp", ".cc",
                                                               ".cxx", ".h",   ".hpp"};
// These belong to CUDA Agent's harness, which the recorder replaces, or hold build products.
constexpr std::array<std::string_view, 4> kHarnessEntries = {"binding.cpp", "binding_registry.h",
                                                             "build", "utils"};

struct NamedSource {
  std::string name;
  fs::path path;
};

bool IsFolder(const std::string& path) {
  std::error_code error;
  return fs::is_directory(path, error);
}

// The solution comes first, and the other files follow in alphabetical order.
Result<std::vector<NamedSource>> SourcesInFolder(const fs::path& folder) {
  std::error_code error;
  const bool has_solution = fs::exists(folder / kFolderSolution, error);
  const bool has_harness = has_solution && IsFolder(folder / "kernels");
  std::vector<NamedSource> sources;
  for (fs::recursive_directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().lexically_relative(folder).string();
    if (at->path().filename().string().starts_with('.') ||
        (has_harness && std::ranges::count(kHarnessEntries, name) > 0))
      at.disable_recursion_pending();
    else if (std::ranges::count(kSourceExtensions, at->path().extension().string()) > 0)
      sources.push_back({name, at->path()});
  }
  if (error)
    return Fail(ErrorCode::kInvalidInput, folder.string() + " cannot be read: " + error.message());
  std::ranges::sort(sources, {}, &NamedSource::name);
  if (has_solution)
    sources.insert(sources.begin(), {std::string(kFolderSolution), folder / kFolderSolution});
  if (sources.empty())
    return Fail(ErrorCode::kInvalidInput,
                folder.string() + " is a folder without model_new.py or CUDA sources");
  return sources;
}

// A file is named by its path from the first file's folder, which is how that file includes it.
std::string SectionName(const fs::path& file, const fs::path& first) {
  const std::string name = file.lexically_proximate(first.parent_path()).string();
  return name.starts_with("..") || name.starts_with('/') ? file.filename().string() : name;
}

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

Result<Task> ImportedTask(const std::string& path, bool exact_sizes) {
  ASSIGN_OR_RETURN(const std::string source, ReadTextFile(path, kMaxProblemBytes));
  const auto text = ImportOwnProblem(source, exact_sizes);
  if (!text) return Wrap(text.error(), path);
  ASSIGN_OR_RETURN(Suite suite,
                   ParseSuite(*text, "the task of " + path, [](const std::string& name) {
                     return Result<std::string>(Fail(ErrorCode::kNotFound, name));
                   }));
  Task task = std::move(suite.tasks.front());
  task.id = TaskId(suite.name + "/" + TaskNameOf(path));
  return task;
}

}  // namespace

Result<EvalOptions> WithCandidatesInFiles(EvalOptions options) {
  const bool folder = IsFolder(options.suite);
  if (!folder && !options.suite.ends_with(".py")) {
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
  if (folder) {
    if (options.files.empty()) options.files = {options.suite};
    options.suite = fs::path(options.suite) / kFolderProblem;
  }
  if (options.files.empty())
    return Fail(ErrorCode::kInvalidInput, "file is required; write PROBLEM.py SOLUTION.py");
  return options;
}

Result<Task> LoadEvalTask(const EvalOptions& options) {
  const auto load = [&]() -> Result<Task> {
    if (options.task.empty()) return ImportedTask(options.suite, options.exact_sizes);
    ASSIGN_OR_RETURN(const Suite suite, LoadOwnSuite(options.suite));
    return FindTask(suite, options.task);
  };
  RETURN_IF_ERROR(CheckTolerance(options.tolerance));
  ASSIGN_OR_RETURN(Task task, load());
  SetTolerance(task, options.tolerance);
  task.ops = ParseWord<LibraryUse>(options.ops).value_or(task.ops);
  return task;
}

Result<std::string> ReadCandidate(const std::vector<std::string>& paths) {
  if (paths.size() == 1 && !IsFolder(paths[0])) return ReadTextFile(paths[0], kMaxSourceFileBytes);
  std::vector<NamedSource> sources;
  for (const std::string& path : paths) {
    if (!IsFolder(path)) {
      sources.push_back({SectionName(path, paths[0]), path});
      continue;
    }
    ASSIGN_OR_RETURN(const auto inside, SourcesInFolder(path));
    sources.insert(sources.end(), inside.begin(), inside.end());
  }
  std::string joined;
  for (const auto& [name, path] : sources) {
    ASSIGN_OR_RETURN(const std::string bytes, ReadTextFile(path, kMaxSourceFileBytes));
    const auto text = DecodeSource(bytes);
    if (!text) return Wrap(text.error(), path.string());
    joined += fmt::format("{} file: {}\n{}{}", name.ends_with(".py") ? "#" : "//", name, *text,
                          text->empty() || text->ends_with('\n') ? "" : "\n");
  }
  return joined;
}

}  // namespace warpsmith
