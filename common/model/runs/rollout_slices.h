// The limit on the slices of a step's report.
#pragma once

#include <cstddef>

namespace warpsmith {

// A step has at most this many slices by suite, and as many by turn. The last slice then takes the
// suites with the fewest turns, or the latest turns.
constexpr size_t kMaxRolloutSlices = 16;

}  // namespace warpsmith
