// CUTLASS defines its kernels and launches them inside its own headers, which g++ cannot compile.
// The overlay holds rewritten copies of those headers for a candidate's host part, and precedes
// the real ones on the include path. Everything else, such as layouts and kernel parameters, is
// computed by CUTLASS's own code.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

// Returns the header with each launch and each kernel body replaced by the recorder's macros
// (evaluator/recorder/standin/warpsmith_launch.h). Line numbers stay. Pure.
[[nodiscard]] std::string RewriteCutlassHeader(std::string_view header);

// Writes the overlay into `folder`, and returns the options that make g++ use it.
// `include_folders` is the result of CutlassIncludeFolders(), and is not empty.
[[nodiscard]] Result<std::vector<std::string>> WriteCutlassOverlay(
    const std::vector<std::filesystem::path>& include_folders, const std::filesystem::path& folder);

}  // namespace warpsmith
