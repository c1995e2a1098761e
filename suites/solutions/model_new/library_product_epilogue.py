"""cuBLASLt adds the bias and applies the ReLU in the product's epilogue."""

import torch.nn as nn
from torch.utils.cpp_extension import load_inline

source = """
#include <ATen/cuda/CUDAContext.h>
#include <ATen/cuda/Exceptions.h>

torch::Tensor product(torch::Tensor x, torch::Tensor w, torch::Tensor bias) {
    const int64_t m = x.size(0), k = x.size(1), n = w.size(0);
    auto y = torch::empty({m, n}, x.options());
    cublasLtMatmulDesc_t call;
    cublasLtMatrixLayout_t weights, rows, result;
    cublasLtMatmulDescCreate(&call, CUBLAS_COMPUTE_32F, CUDA_R_32F);
    const auto set = [&](cublasLtMatmulDescAttributes_t name, auto value) {
        TORCH_CUDABLAS_CHECK(cublasLtMatmulDescSetAttribute(call, name, &value, sizeof value));
    };
    set(CUBLASLT_MATMUL_DESC_TRANSA, CUBLAS_OP_T);
    set(CUBLASLT_MATMUL_DESC_EPILOGUE, CUBLASLT_EPILOGUE_RELU_BIAS);
    set(CUBLASLT_MATMUL_DESC_BIAS_POINTER, bias.data_ptr());
    cublasLtMatrixLayoutCreate(&weights, CUDA_R_32F, k, n, k);
    cublasLtMatrixLayoutCreate(&rows, CUDA_R_32F, k, m, k);
    cublasLtMatrixLayoutCreate(&result, CUDA_R_32F, n, m, n);
    const float one = 1, zero = 0;
    TORCH_CUDABLAS_CHECK(cublasLtMatmul(
        at::cuda::getCurrentCUDABlasLtHandle(), call, &one, w.data_ptr(), weights,
        x.data_ptr(), rows,
        &zero, y.data_ptr(), result, y.data_ptr(), result, nullptr, nullptr, 0,
        at::cuda::getCurrentCUDAStream()));
    return y;
}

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
torch::Tensor product(torch::Tensor x, torch::Tensor w, torch::Tensor bias);
torch::Tensor square(torch::Tensor y);
"""
ext = load_inline("ext", declarations, source, functions=["product", "square"])


class ModelNew(nn.Module):
    def __init__(self, features, width):
        super().__init__()
        self.linear = nn.Linear(features, width)

    def forward(self, x):
        return ext.square(ext.product(x, self.linear.weight, self.linear.bias))
