// Checks a TOML text before it is parsed. toml++ does not limit dotted names: it recurses once for
// each of their parts, and searches all earlier parts for each new one. Pure.
#pragma once

#include <cstddef>
#include <string_view>

#include "common/base/result.h"

namespace warpsmith {

constexpr size_t kMaxTomlFileBytes = size_t{1} << 20;  // This limits model lists and settings.

// kInvalidInput names the file, the line and the limit. Syntax errors are left to the parser.
[[nodiscard]] Status CheckTomlLimits(std::string_view text, std::string_view file);

}  // namespace warpsmith
