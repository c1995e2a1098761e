#include "common/lowering/imported_files.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <iterator>
#include <set>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

#include "common/model/candidates/candidate.h"
#include "common/runtime/memory_file.h"
#include "common/runtime/python_command.h"
#include "common/runtime/run_to_end.h"
#include "common/suite/source_encoding.h"
#include "common/suite/text_file.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxImportedFiles = 64;
constexpr size_t kMaxImportedFileBytes = size_t{1} << 20;

// The argument is the path of the source on standard input. The evaluator reports a syntax error.
constexpr const char* kImportLister = R"python(
import ast, sys
try:
    nodes = ast.walk(ast.parse(sys.stdin.buffer.read().decode(errors="replace")))
except (SyntaxError, ValueError, RecursionError, MemoryError):
    sys.exit()
folders = sys.argv[1].split("/")[:-1]
imports = [node for node in nodes if isinstance(node, (ast.Import, ast.ImportFrom))]
for node in sorted(imports, key=lambda node: (node.lineno, node.col_offset)):
    level, module = getattr(node, "level", 0), getattr(node, "module", None)
    package = folders[: len(folders) + 1 - level] if level else []
    for alias in node.names if level <= len(folders) else []:
        parts = package + (module.split(".") if module else []) + alias.name.split(".")
        for end in range(1, len(parts) + 1):
            print("{0}/__init__.py\n{0}.py".format("/".join(parts[:end])))
)python";

// Appends the relative paths of the files that the imports of the file at `path` may execute.
Status AddImportablePaths(const std::string& path, std::string_view source,
                          std::vector<std::string>& paths) {
  if (source.find("import") == std::string_view::npos) return {};
  ASSIGN_OR_RETURN(const UniqueFd input, MakeMemoryFile("source", MFD_CLOEXEC, 0));
  RETURN_IF_ERROR(WriteMemoryFile(input.get(), source, 0));
  ASSIGN_OR_RETURN(EndedChild python, RunToEnd({.argv = {"/usr/bin/env", Python(), "-IS", "-Xutf8",
                                                         "-Wignore", "-c", kImportLister, path},
                                                .fds = {{STDIN_FILENO, input.get()}}},
                                               {.capture = {STDOUT_FILENO}}));
  if (python.status != 0)
    return Fail(ErrorCode::kMissing,
                Python() + " cannot list the solution's imports; set WARPSMITH_PYTHON");
  std::istringstream lines(python.captured[STDOUT_FILENO]);
  for (std::string line; std::getline(lines, line);) paths.push_back(line);
  return {};
}

// Returns the modules that the evaluator provides itself.
std::set<std::string> ProvidedModules(const Task& task) {
  std::set<std::string> names = {"torch", "triton", "solution"};
  if (task.problem) names.insert("reference");
  // A problem of GPU MODE holds its folder's files.
  if (task.problem && task.problem->source.find("REFERENCE_NAMES") != std::string::npos)
    names.insert({"task", "utils"});
  return names;
}

std::string_view WithoutFinalBlanks(std::string_view text) {
  return text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
}

bool IsProblemSource(std::string_view text, const Task& task) {
  return task.problem && WithoutFinalBlanks(text) == WithoutFinalBlanks(task.problem->source);
}

// Returns whether a word of the source names a local module or folder. Most candidates have no such
// word, so that scoring thousands of them starts no Python.
bool MayImportLocally(std::string_view source, const std::set<std::string>& provided,
                      std::span<const std::filesystem::path> folders) {
  std::string spaced(source);
  std::ranges::replace_if(
      spaced, [](unsigned char c) { return c < 0x80 && std::isalnum(c) == 0 && c != '_'; }, ' ');
  std::istringstream stream(spaced);
  const std::set<std::string> words(std::istream_iterator<std::string>(stream), {});
  if (!words.contains("import")) return false;
  std::error_code error;
  for (const std::string& word : words)
    for (const std::filesystem::path& folder : folders)
      if (!provided.contains(word) &&
          (is_directory(folder / word, error) || exists(folder / (word + ".py"), error)))
        return true;
  return false;
}

// Returns the paths of the modules in a folder, and after them those in its packages.
std::vector<std::string> ModulePathsIn(const std::filesystem::path& folder) {
  namespace fs = std::filesystem;
  std::set<std::pair<int, std::string>> by_depth;
  std::error_code error, ignored;
  for (fs::recursive_directory_iterator
           at(folder, fs::directory_options::skip_permission_denied, error),
       end;
       !error && at != end; at.increment(error)) {
    if (!fs::exists(at->path() / "__init__.py", ignored)) at.disable_recursion_pending();
    const std::string path = at->path().lexically_relative(folder).string();
    if (IsModulePath(path) && at->is_regular_file(ignored)) by_depth.emplace(at.depth(), path);
  }
  std::vector<std::string> paths;
  paths.reserve(by_depth.size());
  for (const auto& [depth, path] : by_depth) paths.push_back(path);
  return paths;
}

}  // namespace

Result<std::string> WithImportedFiles(std::string candidate, const Task& task,
                                      std::span<const std::filesystem::path> folders,
                                      MarkerStyle style) {
  const std::set<std::string> provided = ProvidedModules(task);
  const std::string source = DecodeSource(candidate).value_or("");
  if (!MayImportLocally(source, provided, folders)) return candidate;
  std::vector<std::string> pending;
  const std::vector<FileSection> own = SplitFiles(source, /*starts_in_python=*/true);
  for (const FileSection& file : own)
    RETURN_IF_ERROR(AddImportablePaths(std::string(file.name), file.text, pending));
  std::set<std::string> added;
  std::string sections;
  for (size_t next = 0; next < pending.size(); ++next) {
    const std::string path = pending[next];
    if (provided.contains(path.substr(0, path.find_first_of("/."))) || added.contains(path))
      continue;
    const auto folder = std::ranges::find_if(folders, [&](const std::filesystem::path& one) {
      std::error_code error;
      return std::filesystem::is_regular_file(one / path, error);
    });
    if (folder == folders.end() || std::ranges::count(own, path, &FileSection::name) > 0) continue;
    ASSIGN_OR_RETURN(const std::string bytes, ReadTextFile(*folder / path, kMaxImportedFileBytes));
    if (bytes == candidate) continue;  // The solution has the name of an installed package.
    Result<std::string> text = DecodeSource(bytes);
    if (!text) return Wrap(text.error(), (*folder / path).string());
    if (IsProblemSource(*text, task)) text = std::string(kProblemAlias);
    if (added.insert(path); added.size() > kMaxImportedFiles)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("the solution imports over {} local files; install them as a package",
                              kMaxImportedFiles));
    sections += JoinedFile(path, *text, style);
    RETURN_IF_ERROR(AddImportablePaths(path, *text, pending));
  }
  if (sections.empty()) return candidate;
  // The main file is the text before the first section, or else the last one that fits.
  if (!MarkedFileName(source).empty()) return sections + source;
  return source + (source.ends_with('\n') ? "" : "\n") + sections;
}

std::map<std::string, std::string> ModulesBesideProblem(const std::filesystem::path& folder,
                                                        const Task& task) {
  const std::set<std::string> provided = ProvidedModules(task);
  std::map<std::string, std::string> files;
  for (const std::string& path : ModulePathsIn(folder)) {
    if (files.size() == kMaxImportedFiles) break;
    if (provided.contains(path.substr(0, path.find_first_of("/.")))) continue;
    const Result<std::string> bytes = ReadTextFile(folder / path, kMaxImportedFileBytes);
    if (!bytes) continue;
    const Result<std::string> text = DecodeSource(*bytes);
    if (text && (IsProblemSource(*text, task) || TopLevelEntry(*text) == PythonEntry::kNone))
      files[path] = *bytes;
  }
  return files;
}

}  // namespace warpsmith
