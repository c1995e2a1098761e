// Marks the entries of DeviceFacts::skipped_checks that belong to one evaluation.
#pragma once

namespace warpsmith {

// This ends the name of a check that the device's memory did not hold.
inline constexpr const char* kSkippedForMemory = " (out of memory)";

}  // namespace warpsmith
