// The quantiles of the standard normal as straight lines between 1,025 places, for StandardNormal
// of content_value.h: 33 octaves of the tail's probability, each cut into 32. The lines are off by
// less than 1e-4. Thread-safe.
#pragma once

#include <vector>

namespace warpsmith {

// 2 * kNormalPieces floats, made once.
const std::vector<float>& NormalTable();

}  // namespace warpsmith
