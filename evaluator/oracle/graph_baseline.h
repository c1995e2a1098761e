// Eager PyTorch's work in a CUDA graph: the same kernels, without what the host spends on each.
#pragma once

#include <memory>

#include "evaluator/oracle/baseline.h"

namespace warpsmith {

// For a CUDA device, once libtorch's CUDA half is open (devices/cuda/torch_cuda.h).
std::unique_ptr<BaselineKind> GraphBaseline(int device_index);

}  // namespace warpsmith
