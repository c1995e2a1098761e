"""KernelBench 2/1: cuDNN fuses the convolution, its bias and the ReLU in channels-last layout."""

import torch
from torch import nn
from torch.utils.cpp_extension import load_inline

source = """
#include <ATen/cuda/CUDAContext.h>
#include <torch/extension.h>

__global__ void shift_channels(float* y, const float* shift, int channels, long count) {
    const long i = static_cast<long>(blockIdx.x) * blockDim.x + threadIdx.x;
    if (i < count) y[i] += shift[i % channels];
}

void shift(torch::Tensor y, torch::Tensor bias) {
    const long count = y.numel();
    shift_channels<<<(count + 255) / 256, 256, 0, at::cuda::getCurrentCUDAStream()>>>(
        y.data_ptr<float>(), bias.data_ptr<float>(), y.size(1), count);
}
"""

extension = load_inline(
    name="fused_convolution",
    cpp_sources="void shift(torch::Tensor, torch::Tensor);",
    cuda_sources=source,
    functions=["shift"],
)


class ModelNew(nn.Module):
    def __init__(self, in_channels, out_channels, kernel_size, bias_shape):
        super().__init__()
        self.conv = nn.Conv2d(in_channels, out_channels, kernel_size)
        self.bias = nn.Parameter(torch.randn(bias_shape))

    def forward(self, x):
        x, weight = (t.contiguous(memory_format=torch.channels_last) for t in (x, self.conv.weight))
        y = torch.cudnn_convolution_relu(x, weight, self.conv.bias, (1, 1), (0, 0), (1, 1), 1)
        y = y.contiguous(memory_format=torch.channels_last)
        extension.shift(y, self.bias)
        return y
