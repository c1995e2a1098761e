"""The solution chooses an attention backend, and views its result in that backend's layout."""

import torch.nn as nn
from torch.nn.attention import SDPBackend, sdpa_kernel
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
    def __init__(self, width):
        super().__init__()
        self.projection = nn.Linear(width, 3 * width)

    def forward(self, x):
        q, k, v = self.projection(x).unflatten(2, (3, -1, 32)).permute(2, 0, 3, 1, 4)
        with sdpa_kernel(SDPBackend.EFFICIENT_ATTENTION):
            y = nn.functional.scaled_dot_product_attention(q, k, v, is_causal=True)
        return ext.square(y.transpose(1, 2).view(x.shape))
