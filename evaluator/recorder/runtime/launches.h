// Launches, function attributes, streams and events of the CUDA runtime API.
#pragma once

#include <cstdint>

#include "evaluator/recorder/standin/driver_types.h"

namespace warpsmith::recorder {

// Returns 0 for a default stream. Other streams count from 1 in the order of their creation.
uint32_t StreamNumber(cudaStream_t stream);

}  // namespace warpsmith::recorder
