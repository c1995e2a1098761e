#include "common/suite/candidate_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "common/model/candidates/file_sections.h"
#include "common/model/outcomes/unsupported.h"
#include "common/suite/solution_json.h"
#include "common/suite/source_encoding.h"
#include "common/suite/text_file.h"

namespace warpsmith {
namespace {

namespace fs = std::filesystem;

// A longer source is read whole only to be rejected, as the contract says.
constexpr size_t kMaxSourceFileBytes = size_t{16} << 20;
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

Result<std::string> JoinedSources(const std::vector<NamedSource>& sources) {
  std::string joined;
  for (const auto& [name, path] : sources) {
    ASSIGN_OR_RETURN(const std::string bytes, ReadTextFile(path, kMaxSourceFileBytes));
    const auto text = DecodeSource(bytes);
    if (!text) return Wrap(text.error(), path.string());
    joined += JoinedFile(name, *text);
    if (joined.size() > kMaxSourceFileBytes)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("the candidate's files have more than {} bytes, up to {}",
                              kMaxSourceFileBytes, path.string()));
  }
  return joined;
}

}  // namespace

Result<std::string> ReadCandidate(const std::vector<std::string>& paths) {
  if (const auto solution = paths.size() == 1 ? ReadJsonSolution(paths[0]) : std::nullopt) {
    const Result<std::string>& candidate = solution->candidate;
    if (candidate) return candidate;
    const bool is_our_limit = candidate.error().code == ErrorCode::kMissing;
    return Fail(candidate.error().code,
                fmt::format("{}: {}{}", paths[0], is_our_limit ? kUnsupportedPrefix : "",
                            candidate.error().message));
  }
  if (paths.size() == 1 && !IsFolder(paths[0]))
    return ReadTextFile(paths[0], kMaxSourceFileBytes).map(UncommentOtherFiles);
  std::vector<NamedSource> sources;
  for (const std::string& path : paths) {
    if (!IsFolder(path)) {
      sources.push_back({SectionName(path, paths[0]), path});
      continue;
    }
    ASSIGN_OR_RETURN(const auto inside, SourcesInFolder(path));
    sources.insert(sources.end(), inside.begin(), inside.end());
  }
  return JoinedSources(sources);
}

std::vector<std::string> WorkspaceKernelSources(const fs::path& folder) {
  std::vector<std::string> names;
  for (const NamedSource& source :
       SourcesInFolder(folder / "kernels").value_or(std::vector<NamedSource>()))
    names.push_back("kernels/" + source.name);
  return names;
}

Result<std::string> ReadWorkspaceCandidate(const fs::path& folder, const fs::path& file) {
  ASSIGN_OR_RETURN(std::string source, ReadCandidate({file}));
  const std::vector<std::string> kernels = WorkspaceKernelSources(folder);
  std::error_code error;
  if (kernels.empty() || file.extension() != ".py" || !MarkedFileName(source).empty() ||
      !fs::exists(folder / kFolderSolution, error))
    return source;
  std::vector<NamedSource> sources{{std::string(kFolderSolution), file}};
  for (const std::string& name : kernels) sources.push_back({name, folder / name});
  return JoinedSources(sources);
}

}  // namespace warpsmith
