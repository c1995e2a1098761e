// Adds the local modules that a Python solution imports to its source. A benchmark's own runner
// starts in the problem's folder, so a solution may import the files that lie there.
#pragma once

#include <filesystem>
#include <map>
#include <span>
#include <string>

#include "common/base/result.h"
#include "common/model/candidates/file_sections.h"
#include "schema/task.h"

namespace warpsmith {

// Returns the candidate with a section for each file that its import statements name in one of the
// folders, directly or through another such file. An earlier folder takes precedence. The problem's
// own file becomes an alias of `reference`, which has each case's sizes. Any other candidate is
// returned unchanged. kInvalidInput: an imported file is unreadable, or there are over 64.
// kMissing: Python, which reads the statements, does not run.
[[nodiscard]] Result<std::string> WithImportedFiles(std::string candidate, const Task& task,
                                                    std::span<const std::filesystem::path> folders,
                                                    MarkerStyle style = MarkerStyle::kOfLanguage);

// Returns up to 64 files of a problem's folder and of its packages that a solution could import, by
// path. It leaves out other problems and solutions, and the files that it cannot read.
[[nodiscard]] std::map<std::string, std::string> ModulesBesideProblem(
    const std::filesystem::path& folder, const Task& task);

}  // namespace warpsmith
