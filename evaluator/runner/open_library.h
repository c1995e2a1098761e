// Brings PyTorch into a runner, for plans with library steps.
#pragma once

#include <memory>

#include "common/base/result.h"
#include "devices/device/library.h"

namespace warpsmith {

// For the GPU of that index, whose driver has been started, or -1: for the CPU, with `threads` for
// one routine. Takes seconds. kMissing says what does not open.
Result<std::unique_ptr<Library>> OpenLibrary(int gpu, int threads);

}  // namespace warpsmith
