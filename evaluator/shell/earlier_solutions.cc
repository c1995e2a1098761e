#include "evaluator/shell/earlier_solutions.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "common/model/candidates/candidate.h"
#include "common/model/candidates/file_sections.h"
#include "common/runtime/sha256.h"
#include "evaluator/recorder/core/recorded_steps.h"
#include "evaluator/source/host_skeleton.h"

namespace warpsmith {
namespace {

constexpr size_t kEarlierSolutionBytes = size_t{64} << 20;

// Returns nothing if host code may depend on the compiled kernels, as an occupancy query does.
std::optional<std::string> KeyOfHostCode(const SolutionSources& solution) {
  std::string text = HostSkeletonOf(solution.extensions).text;
  constexpr std::array<std::string_view, 2> kQueries = {"Occupancy", "FuncGetAttribute"};
  // Triton's IR is part of a recording, and has the lines of the earlier solution.
  if (text.find("__global__") == std::string::npos || UsesTriton(solution.python) ||
      std::ranges::any_of(kQueries, [&](auto word) { return text.find(word) != text.npos; }))
    return std::nullopt;
  // The recorder names each module after a digest of all of its sources.
  constexpr std::string_view kModule = "extension_";
  constexpr size_t kDigits = 16;
  for (size_t at = text.find(kModule); at != text.npos; at = text.find(kModule, at + 1))
    if (text.find_first_not_of("0123456789abcdef", at + kModule.size()) ==
        at + kModule.size() + kDigits)
      text.erase(at + kModule.size(), kDigits);
  return Sha256Hex(Sha256Hex(text) + HostSkeletonOf(solution.python).text);
}

}  // namespace

EarlierSolutions::EarlierSolutions(const std::filesystem::path& cache_directory)
    : memory_(kEarlierSolutionBytes),
      files_(cache_directory.empty() ? nullptr
                                     : std::make_unique<FileCache>(cache_directory / "solutions",
                                                                   kEarlierSolutionBytes)) {}

std::optional<SolutionSources> EarlierSolutions::Find(const SolutionSources& solution) {
  const std::optional<std::string> key = KeyOfHostCode(solution);
  if (!key) return std::nullopt;
  std::optional<std::string> entry = memory_.Find(*key);
  if (!entry && files_) entry = files_->Find(*key);
  // A candidate has no NUL byte.
  const size_t end = entry ? entry->find('\0') : std::string::npos;
  if (!entry || end == std::string::npos) return std::nullopt;
  return SolutionSources{entry->substr(0, end), entry->substr(end + 1)};
}

void EarlierSolutions::Add(const SolutionSources& solution) {
  const std::optional<std::string> key = KeyOfHostCode(solution);
  if (!key) return;
  const std::string entry = solution.python + '\0' + solution.extensions;
  memory_.Add(*key, entry, entry.size());
  if (files_) (void)files_->Add(*key, entry);  // Without the entry, an edit is compiled in full.
}

void MoveLines(Recording& recording, const std::string& from, const std::string& to) {
  const HostSkeleton before = HostSkeletonOf(from), after = HostSkeletonOf(to);
  // In a candidate of several files, each has its own numbers.
  const bool joined = SplitFiles(to, /*starts_in_python=*/true).size() > 1;
  const auto move = [&](uint32_t& line) { line = joined ? 0 : MovedLine(line, before, after); };
  for (Allocation& allocation : recording.allocations) move(allocation.line);
  for (RecordedStep& step : AllSteps(recording)) move(step.line);
}

}  // namespace warpsmith
