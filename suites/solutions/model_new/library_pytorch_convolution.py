"""PyTorch makes cuDNN's fused call, and converts the weight to the input's layout."""

import torch
import torch.nn as nn
from torch.utils.cpp_extension import load_inline

source = """
__global__ void square_kernel(float* y, long n) {
    const long i = blockIdx.x * 256L + threadIdx.x;
    if (i < n) y[i] *= y[i];
}

torch::Tensor square(torch::Tensor y) {
    square_kernel<<<(y.numel() + 255) / 256, 256>>>(y.data_ptr<float>(), y.numel());
    return y;
}
"""
declarations = """
torch::Tensor square(torch::Tensor y);
"""
ext = load_inline("ext", declarations, source, functions=["square"])


class ModelNew(nn.Module):
    def __init__(self, channels, filters):
        super().__init__()
        self.conv = nn.Conv2d(channels, filters, 3, padding=1)

    def forward(self, x):
        x, conv = x.contiguous(memory_format=torch.channels_last), self.conv
        y = torch.cudnn_convolution_relu(x, conv.weight, conv.bias, [1, 1], [1, 1], [1, 1], 1)
        return ext.square(y)
