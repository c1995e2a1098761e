// Gives a source file the same text, whichever editor saved it. Pure.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"

namespace warpsmith {

// Returns the text without a byte order mark, and with a line feed at the end of each line. The
// result is kInvalidInput for UTF-16 and UTF-32, which neither Python nor a compiler reads.
[[nodiscard]] Result<std::string> DecodeSource(std::string_view bytes);

}  // namespace warpsmith
