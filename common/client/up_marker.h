// Lets other commands see that `warpsmith up` supervises a directory, so that they do not ask the
// user to start a process that is already starting. Probing the directory's lock instead could make
// a concurrent `up` fail to take it.
#pragma once

#include <filesystem>

#include "common/base/result.h"

namespace warpsmith {

// Writes this process's id to `directory`/up.pid.
[[nodiscard]] Status MarkUpRunning(const std::filesystem::path& directory);

void UnmarkUpRunning(const std::filesystem::path& directory);

// Returns whether `directory` has a marker whose process is alive.
[[nodiscard]] bool UpIsRunning(const std::filesystem::path& directory);

}  // namespace warpsmith
