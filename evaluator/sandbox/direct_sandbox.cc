#include "evaluator/sandbox/direct_sandbox.h"

#include <sys/resource.h>

#include <fstream>

#include "evaluator/sandbox/sandbox.h"

namespace warpsmith {

Status EnterDirectSandbox(const std::vector<std::filesystem::path>& readable,
                          const std::filesystem::path& scratch) {
  std::ofstream("/proc/self/oom_score_adj") << 1000;
  constexpr rlimit kNoCoreDump{0, 0};
  constexpr rlimit kFileBytes{uint64_t{4} << 30, uint64_t{4} << 30};
  setrlimit(RLIMIT_CORE, &kNoCoreDump);
  setrlimit(RLIMIT_FSIZE, &kFileBytes);
  Confinement files = LibrariesAndDevices();
  for (const auto& more : {SystemFolders(), readable})
    files.readable.insert(files.readable.end(), more.begin(), more.end());
  files.writable.push_back(scratch);
  std::string problem = ApplyDirectLandlock(files.readable, files.writable);
  if (problem.empty() && !DropCapabilities()) problem = "its capabilities cannot be dropped";
  if (problem.empty()) problem = ApplyDirectFilter();
  if (!problem.empty())
    return Fail(ErrorCode::kMissing, "direct execution cannot be confined here: " + problem);
  return {};
}

}  // namespace warpsmith
