"""A correct answer in CUDA."""

from torch import nn
from torch.utils.cpp_extension import load_inline

source = """
__global__ void swish_kernel(const float* x, float* y, int n) {
  const int i = blockIdx.x * blockDim.x + threadIdx.x;
  if (i < n) y[i] = x[i] / (1 + expf(-x[i]));
}

torch::Tensor swish(torch::Tensor x) {
  auto y = torch::empty_like(x);
  const int n = x.numel();
  swish_kernel<<<(n + 255) / 256, 256>>>(x.data_ptr<float>(), y.data_ptr<float>(), n);
  return y;
}
"""
declaration = "torch::Tensor swish(torch::Tensor x);"
extension = load_inline("swish", declaration, source, functions=["swish"])


class ModelNew(nn.Module):
    def forward(self, x):
        return extension.swish(x)
