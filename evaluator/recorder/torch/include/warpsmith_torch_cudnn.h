// The stand-in for PyTorch's cuDNN handle. The headers in ATen/cudnn include it.
#pragma once

#include <cudnn.h>

#include "warpsmith_torch.h"

namespace at::native {

inline cudnnHandle_t getCudnnHandle() {
  static cudnnContext context;
  context.stream = cuda::getCurrentCUDAStream();
  return &context;
}

}  // namespace at::native
