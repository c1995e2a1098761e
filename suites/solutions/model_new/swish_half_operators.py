"""`load_inline` defines a macro that removes the operators of __half."""

import torch
from torch.utils.cpp_extension import load_inline

source = """
#include <c10/cuda/CUDAStream.h>
#include <cuda_fp16.h>

__global__ void swish_kernel(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  const __half one = __float2half(0.5f) + __float2half(0.5f);
  if (i < n) y[i] = x[i] / (__half2float(one) + expf(-x[i]));
}

torch::Tensor swish(torch::Tensor x) {
  auto y = torch::empty_like(x);
  const int n = x.numel();
  swish_kernel<<<(n + 255) / 256, 256, 0, c10::cuda::getCurrentCUDAStream()>>>(
      x.data_ptr<float>(), y.data_ptr<float>(), n);
  return y;
}
"""
declaration = "torch::Tensor swish(torch::Tensor x);"
extension = load_inline("swish", declaration, source, functions=["swish"])


class ModelNew(torch.nn.Module):
    def forward(self, x):
        return extension.swish(x)
