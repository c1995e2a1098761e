#include "evaluator/sandbox/direct_sandbox.h"

#include <sys/resource.h>

#include <fstream>

#include "evaluator/sandbox/sandbox.h"

namespace warpsmith {
namespace {

std::string RestrictPyTorchFiles(const std::vector<std::filesystem::path>& readable,
                                 const std::vector<std::filesystem::path>& writable) {
  Confinement files = LibrariesAndDevices();
  for (const auto& more : {SystemFolders(), readable})
    files.readable.insert(files.readable.end(), more.begin(), more.end());
  files.writable.insert(files.writable.end(), writable.begin(), writable.end());
  return ApplyDirectLandlock(files.readable, files.writable);
}

}  // namespace

Status EnterBuildSandbox(const std::vector<std::filesystem::path>& readable,
                         const std::vector<std::filesystem::path>& writable) {
  // `warpsmith doctor` reports a missing layer.
  (void)RestrictPyTorchFiles(readable, writable);
  if (!DropCapabilities()) return Fail(ErrorCode::kMissing, "its capabilities cannot be dropped");
  (void)ApplyDirectFilter();
  return {};
}

Status EnterDirectSandbox(const std::vector<std::filesystem::path>& readable,
                          const std::filesystem::path& scratch) {
  std::ofstream("/proc/self/oom_score_adj") << 1000;
  constexpr rlimit kNoCoreDump{0, 0};
  constexpr rlimit kFileBytes{uint64_t{4} << 30, uint64_t{4} << 30};
  setrlimit(RLIMIT_CORE, &kNoCoreDump);
  setrlimit(RLIMIT_FSIZE, &kFileBytes);
  std::string problem = RestrictPyTorchFiles(readable, {scratch});
  if (problem.empty() && !DropCapabilities()) problem = "its capabilities cannot be dropped";
  if (problem.empty()) problem = ApplyDirectFilter();
  if (!problem.empty())
    return Fail(ErrorCode::kMissing, "direct execution cannot be confined here: " + problem);
  return {};
}

}  // namespace warpsmith
