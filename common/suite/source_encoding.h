// Gives a user's file the same text, whichever editor saved it. Pure.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"

namespace warpsmith {

// Returns the text as UTF-8, without a byte order mark, and with a line feed at the end of each
// line. A file is UTF-8 unless its byte order mark declares UTF-16. Bytes that are not valid UTF-8
// stay as they are, because comments often have them. Invalid UTF-16 is kInvalidInput.
[[nodiscard]] Result<std::string> DecodeSource(std::string_view bytes);

}  // namespace warpsmith
