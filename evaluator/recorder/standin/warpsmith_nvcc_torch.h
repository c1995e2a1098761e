// Declares what PyTorch's headers declare only under nvcc. warpsmith_nvcc.h describes its use.
#pragma once

#include <cuda_bf16.h>
#include <cuda_fp16.h>

namespace at {

template <typename T>
struct RestrictPtrTraits {
  using PtrType = T* __restrict__;
};

}  // namespace at
