"""A PyTorch operator, a Triton kernel and a CUDA kernel each compute one part."""

import torch
import triton
import triton.language as tl
from torch.utils.cpp_extension import load_inline

source = """
__global__ void divide_kernel(const float* x, float* y, int64_t n) {
  const int64_t i = blockIdx.x * int64_t(blockDim.x) + threadIdx.x;
  if (i < n) y[i] = x[i] / y[i];
}

void divide(torch::Tensor x, torch::Tensor y) {
  const int64_t n = x.numel();
  divide_kernel<<<(n + 255) / 256, 256>>>(x.data_ptr<float>(), y.data_ptr<float>(), n);
}
"""
declaration = "void divide(torch::Tensor x, torch::Tensor y);"
extension = load_inline("divide", declaration, source, functions=["divide"])


@triton.jit
def denominator_kernel(y, n, BLOCK: tl.constexpr):
    i = tl.program_id(0) * BLOCK + tl.arange(0, BLOCK)
    tl.store(y + i, 1 + tl.exp(tl.load(y + i, mask=i < n)), mask=i < n)


class ModelNew(torch.nn.Module):
    def forward(self, x):
        y = torch.neg(x)
        denominator_kernel[(triton.cdiv(y.numel(), 1024),)](y, y.numel(), BLOCK=1024)
        extension.divide(x, y)
        return y
