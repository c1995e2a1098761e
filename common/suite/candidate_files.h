// Reads a candidate that is a file, a folder, several joined files or a solution in JSON.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

// Returns the source of one candidate. Several paths, or a folder, become `// file: NAME` sections.
[[nodiscard]] Result<std::string> ReadCandidate(const std::vector<std::string>& paths);

// Returns the file `main` of the folder. A model_new.py is joined with the sources in kernels/, and
// any other file in the folder is ignored.
[[nodiscard]] Result<std::string> ReadWorkspaceCandidate(const std::filesystem::path& folder,
                                                         const std::string& main);

}  // namespace warpsmith
