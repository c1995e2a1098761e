// The two lines of JSON that a supervisor exchanges with a recorder. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "schema/recording.h"

namespace warpsmith {

constexpr size_t kMaxRecordingBytes = 48 << 20;

// Returns the request as one line, including the line feed.
std::string RequestLine(const RecordRequest& request);

// Parses an untrusted line. An omitted member keeps its default. The result is kInvalidInput for
// invalid JSON, an unknown or repeated member, a wrong type, a number out of range, or an input
// that exceeds the limits on size and nesting. Memory use is proportional to those limits.
[[nodiscard]] Result<Recording> ParseRecording(std::string_view line);

}  // namespace warpsmith
