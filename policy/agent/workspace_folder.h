// Writes the files of a workspace. They are the agent's, so no program trusts them afterwards.
#pragma once

#include <filesystem>
#include <map>
#include <string>

#include "common/base/result.h"
#include "policy/agent/core/attempt_log.h"

namespace warpsmith {

// The keys are relative paths. A text that starts with `#!` becomes an executable file.
using WorkspaceFiles = std::map<std::string, std::string>;

[[nodiscard]] Status WriteWorkspaceFiles(const std::filesystem::path& folder,
                                         const WorkspaceFiles& files);

// Writes the agent's copies of the log and of the best kernel, and removes an outdated best kernel.
[[nodiscard]] Status WriteRecordCopies(const std::filesystem::path& folder,
                                       const std::string& main_file, const AttemptLog& attempts);

// Returns the files that held an attempt's kernel. Its first file becomes the main file, or
// kernel.cu or kernel.py if it is in the other language.
[[nodiscard]] WorkspaceFiles FilesOfKernel(const std::string& main_file,
                                           const AttemptLog::Kernel& kernel);

// Returns the files with which an agent continues after these attempts.
[[nodiscard]] WorkspaceFiles ResumedFiles(const std::string& main_file, const AttemptLog& attempts);

}  // namespace warpsmith
