// The commands of a workspace. `warpsmith attempt` runs them on a user's machine, and
// `warpsmith-agent attempt` in an episode's sandbox.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "policy/agent/core/attempt_routes.h"

namespace warpsmith {

struct WorkspaceCommand {
  std::string name;
  std::string folder = ".";
  std::vector<std::string> words;  // These are files, or the attempt to restore.
  std::string from;                // Relative files lie here, or in `folder` if this is empty.
  std::vector<std::string> sweeps;
  uint32_t only_case = 0;
  std::vector<int64_t> look;
};

// Keeps a workspace's attempts, and has its kernels evaluated.
class AttemptService {
 public:
  using Show = std::function<Status(const AttemptResult&)>;

  virtual ~AttemptService() = default;

  [[nodiscard]] virtual Result<WorkspaceState> State() = 0;
  // Runs calls that differ only in their sources and labels, and shows each result in order. An
  // evaluation is recorded before it is shown. A query is not recorded.
  [[nodiscard]] virtual Status Run(const std::vector<ToolRequest>& calls, const Show& show) = 0;
};

// Prints the command's output, and returns its exit status. A command with bad input, or with more
// kernels than the budget has left, evaluates nothing.
[[nodiscard]] Result<int> RunWorkspaceCommand(const WorkspaceCommand& command,
                                              AttemptService& service);

}  // namespace warpsmith
