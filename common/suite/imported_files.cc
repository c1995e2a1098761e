#include "common/suite/imported_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <set>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

#include "common/suite/source_encoding.h"
#include "common/suite/text_file.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxImportedFiles = 64;
constexpr size_t kMaxImportedFileBytes = size_t{1} << 20;
constexpr std::string_view kProblemAlias =
    "import sys\n\nimport reference\n\nsys.modules[__name__] = reference\n";

bool IsModuleName(std::string_view name) {
  const auto is_valid = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '.';
  };
  return !name.empty() && name.front() != '.' && std::ranges::all_of(name, is_valid);
}

// Returns the modules that one statement may import, with slashes in place of dots.
std::vector<std::string> ModulesOfStatement(std::string statement) {
  std::ranges::replace_if(
      statement, [](char c) { return c == ',' || c == '(' || c == ')'; }, ' ');
  std::istringstream words(statement);
  std::string word, package;
  words >> word;
  if (word == "from") words >> package >> word;
  if (word != "import" || (!package.empty() && !IsModuleName(package))) return {};
  std::vector<std::string> modules;
  if (!package.empty()) modules.push_back(package);
  while (words >> word)
    if (word == "as")
      words >> word;
    else if (IsModuleName(word))
      modules.push_back(package.empty() ? word : fmt::format("{}.{}", package, word));
  for (std::string& name : modules) std::ranges::replace(name, '.', '/');
  return modules;
}

// Returns the relative paths of the files that the source's imports may execute.
std::vector<std::string> ImportablePaths(const std::string& source) {
  std::vector<std::string> paths;
  std::istringstream lines(source);
  for (std::string line; std::getline(lines, line);) {
    line.resize(std::min(line.find('#'), line.size()));
    std::ranges::replace(line, ':', ';');  // An import may follow `try:` on its line.
    std::istringstream statements(line);
    for (std::string statement; std::getline(statements, statement, ';');)
      for (const std::string& name : ModulesOfStatement(statement))
        for (size_t end = 0; end != std::string::npos;) {
          end = name.find('/', end + 1);
          paths.push_back(name.substr(0, end) + "/__init__.py");
          paths.push_back(name.substr(0, end) + ".py");
        }
  }
  return paths;
}

bool HasSection(const std::string& candidate, const std::string& path) {
  return candidate.find(fmt::format(" file: {}\n", path)) != std::string::npos;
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

// Returns whether an import statement can name the file at this relative path.
bool IsModulePath(std::string_view path) {
  if (!path.ends_with(".py")) return false;
  path.remove_suffix(std::string_view(".py").size());
  bool starts_name = true;
  for (const unsigned char c : path) {
    const bool is_letter = std::isalpha(c) != 0 || c == '_';
    if (!is_letter && (starts_name || (std::isdigit(c) == 0 && c != '/'))) return false;
    starts_name = c == '/';
  }
  return !starts_name;
}

bool IsProblemOrSolution(const std::string& text) {
  const std::string lines = "\n" + text;
  return std::ranges::any_of(
      std::array{"\nclass Model(", "\nclass ModelNew", "\ndef custom_kernel(", "\ndef solve("},
      [&](const char* start) { return lines.find(start) != std::string::npos; });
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
                                      std::string_view comment) {
  const std::set<std::string> provided = ProvidedModules(task);
  std::vector<std::string> pending = ImportablePaths(candidate);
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
    if (folder == folders.end() || HasSection(candidate, path)) continue;
    ASSIGN_OR_RETURN(const std::string bytes, ReadTextFile(*folder / path, kMaxImportedFileBytes));
    if (bytes == candidate) continue;  // The solution has the name of an installed package.
    Result<std::string> text = DecodeSource(bytes);
    if (!text) return Wrap(text.error(), (*folder / path).string());
    if (IsProblemSource(*text, task)) text = std::string(kProblemAlias);
    if (added.insert(path); added.size() > kMaxImportedFiles)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("the solution imports over {} local files; install them as a package",
                              kMaxImportedFiles));
    sections +=
        fmt::format("{} file: {}\n{}{}", comment, path, *text, text->ends_with('\n') ? "" : "\n");
    const std::vector<std::string> more = ImportablePaths(*text);
    pending.insert(pending.end(), more.begin(), more.end());
  }
  if (sections.empty()) return candidate;
  // The main file is the text before the first section, or else the last one that fits.
  if (candidate.starts_with("# file: ") || candidate.starts_with("// file: "))
    return sections + candidate;
  return candidate + (candidate.ends_with('\n') ? "" : "\n") + sections;
}

std::map<std::string, std::string> TakeImportedFiles(std::string& candidate) {
  constexpr std::string_view kMarker = "// file: ";
  std::map<std::string, std::string> files;
  std::string rest;
  std::string* section = &rest;
  std::istringstream lines(candidate);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(kMarker) && IsModulePath(line.substr(kMarker.size()))) {
      section = &files[line.substr(kMarker.size())];
      continue;
    }
    if (line.starts_with(kMarker) || line.starts_with("# file: ")) section = &rest;
    section->append(line).push_back('\n');
  }
  // Otherwise the main file is one of the sections, which its author has written.
  if (files.empty() || rest.empty() || rest.starts_with(kMarker)) return {};
  candidate = std::move(rest);
  std::erase_if(files, [](const auto& file) { return file.second == kProblemAlias; });
  return files;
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
    if (text && (IsProblemSource(*text, task) || !IsProblemOrSolution(*text))) files[path] = *bytes;
  }
  return files;
}

}  // namespace warpsmith
