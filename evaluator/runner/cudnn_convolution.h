// Repeats a recorded convolution call in cuDNN itself, with PyTorch's handle. PyTorch's fused
// operators would allocate their result, and its copy would be timed.
#pragma once

#include <cstddef>
#include <functional>

#include "common/suite/cudnn_step.h"

namespace warpsmith {

// Each pointer is the first element of one of the step's views, on the GPU.
struct CudnnArguments {
  const void* input = nullptr;
  const void* weight = nullptr;
  const void* bias = nullptr;
  const void* z = nullptr;  // Only the fused call reads it. The others add beta times the result.
  void* result = nullptr;
  bool tf32 = false;
  bool half_accumulation = false;
  bool deterministic = true;  // A searched algorithm must give the same bits in every run.
  std::function<void*(size_t bytes)> workspace;
};

// Like PyTorch's operators, this throws an exception if cuDNN refuses the call. One thread only.
void CallCudnn(const CudnnStep& step, const CudnnArguments& arguments);

}  // namespace warpsmith
