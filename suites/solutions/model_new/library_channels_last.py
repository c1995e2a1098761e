"""The kernel relies on the channels-last result of a channels-last convolution."""

import torch
import torch.nn as nn
from torch.utils.cpp_extension import load_inline

source = """
__global__ void finish_kernel(float* y, const float* bias, long n, int channels) {
    const long i = blockIdx.x * 256L + threadIdx.x;
    if (i >= n) return;
    const float v = fmaxf(y[i] + bias[i % channels], 0);
    y[i] = v * v;
}

torch::Tensor finish(torch::Tensor y, torch::Tensor bias) {
    const long n = y.numel();
    finish_kernel<<<(n + 255) / 256, 256>>>(
        y.data_ptr<float>(), bias.data_ptr<float>(), n, y.size(1));
    return y;
}
"""
declarations = """
torch::Tensor finish(torch::Tensor y, torch::Tensor bias);
"""
ext = load_inline("ext", declarations, source, functions=["finish"])


class ModelNew(nn.Module):
    def __init__(self, channels, filters):
        super().__init__()
        self.conv = nn.Conv2d(channels, filters, 3, padding=1)

    def forward(self, x):
        x, w = (t.contiguous(memory_format=torch.channels_last) for t in (x, self.conv.weight))
        return ext.finish(nn.functional.conv2d(x, w, padding=1), self.conv.bias)
