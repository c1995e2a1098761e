// Reads a candidate that is a file, a folder, several joined files or a solution in JSON.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

// Returns the source of one candidate. Several paths, or a folder, become `// file: NAME` sections.
[[nodiscard]] Result<std::string> ReadCandidate(const std::vector<std::string>& paths);

// Returns the paths of the sources in a workspace's kernels/, relative to the workspace.
[[nodiscard]] std::vector<std::string> WorkspaceKernelSources(const std::filesystem::path& folder);

// Returns a workspace's file. In a workspace with a model_new.py, a Python file is joined with the
// sources in kernels/, unless it is a joined source itself.
[[nodiscard]] Result<std::string> ReadWorkspaceCandidate(const std::filesystem::path& folder,
                                                         const std::filesystem::path& file);

}  // namespace warpsmith
