// Reads the causes that the releases up to 0.7 stored only as the start of a message. No other code
// may search a failure's message (tests/tidy/tidy.py). Pure.
#pragma once

#include <string_view>

namespace warpsmith {

struct Infrastructure;
struct WrongOutput;

// Gives a stored failure its true kind and cause. Decode and FromJson call this on every record
// that they read, and leave all other types as they are.
void ReadStoredCause(Infrastructure& failure);
void ReadStoredCause(WrongOutput& failure);
template <typename Record>
void ReadStoredCause(Record&) {}

// Returns whether a stored cordon's reason is a fault that the GPU itself reported.
[[nodiscard]] bool IsStoredGpuFault(std::string_view why);

}  // namespace warpsmith
