// Runs g++ or the linker on files in a temporary folder. Thread-safe.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/clock.h"
#include "common/base/result.h"
#include "common/model/outcomes/outcome.h"

namespace warpsmith {

struct ToolLimits {
  Duration time = std::chrono::seconds(30);  // This is the CPU time of each of its processes.
  // This is false in a compiler child, because the supervisor ends the child's process group.
  bool own_group = true;
};

struct ToolResult {
  bool ok = false;
  std::string log;  // This is the tool's standard error.
  // It is set if the tool could not start or reached a limit.
  std::optional<Outcome> failure;
};

// Runs the tool with `folder` as its working directory, and overwrites the file `log` there.
[[nodiscard]] ToolResult RunTool(std::vector<std::string> argv, const std::filesystem::path& folder,
                                 const ToolLimits& limits);

// Writes a temporary file without syncing it. Fails with kExhausted.
[[nodiscard]] Status WriteText(const std::filesystem::path& path, std::string_view text);

}  // namespace warpsmith
