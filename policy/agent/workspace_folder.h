// Writes the files of a workspace. They are the agent's, so no program trusts them afterwards.
#pragma once

#include <filesystem>
#include <map>
#include <string>

#include "common/base/result.h"

namespace warpsmith {

// The keys are relative paths. A text that starts with `#!` becomes an executable file.
using WorkspaceFiles = std::map<std::string, std::string>;

[[nodiscard]] Status WriteWorkspaceFiles(const std::filesystem::path& folder,
                                         const WorkspaceFiles& files);

// Returns the agent's copies of the log and, unless `best` is empty, of the best kernel.
[[nodiscard]] WorkspaceFiles RecordCopies(const std::string& main_file, const std::string& log,
                                          const std::string& best);

}  // namespace warpsmith
