"""The source names the namespaces of device libraries, whose real headers need nvcc."""

from torch import nn
from torch.utils.cpp_extension import load_inline

source = """
#include <cooperative_groups.h>
#include <mma.h>

namespace cg = cooperative_groups;
using namespace nvcuda;

__global__ void swish_kernel(const float* x, float* y, int n) {
    int i = blockIdx.x * blockDim.x + cg::this_thread_block().thread_rank();
    if (i < n) y[i] = x[i] / (1.0f + expf(-x[i]));
}

torch::Tensor swish_cuda(torch::Tensor x) {
    auto y = torch::empty_like(x);
    const int n = x.numel();
    swish_kernel<<<(n + 255) / 256, 256>>>(x.data_ptr<float>(), y.data_ptr<float>(), n);
    return y;
}
"""
declaration = "torch::Tensor swish_cuda(torch::Tensor x);"
ext = load_inline("ext", declaration, source, functions=["swish_cuda"])


class ModelNew(nn.Module):
    def forward(self, x):
        return ext.swish_cuda(x)
