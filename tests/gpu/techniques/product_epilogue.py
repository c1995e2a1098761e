"""KernelBench 2/76: one cuBLASLt call computes the product with TF32, the bias and the ReLU."""

import torch
from torch import nn
from torch.utils.cpp_extension import load_inline

source = """
#include <ATen/cuda/CUDAContext.h>
#include <cublasLt.h>
#include <torch/extension.h>

#define MUST(call) TORCH_CHECK((call) == CUBLAS_STATUS_SUCCESS, #call " failed")

template <typename T>
void set(cublasLtMatmulDesc_t product, cublasLtMatmulDescAttributes_t name, T value) {
    MUST(cublasLtMatmulDescSetAttribute(product, name, &value, sizeof value));
}

cublasLtMatrixLayout_t matrix(int rows, int columns) {
    cublasLtMatrixLayout_t layout;
    MUST(cublasLtMatrixLayoutCreate(&layout, CUDA_R_32F, rows, columns, rows));
    return layout;
}

torch::Tensor layer(torch::Tensor x, torch::Tensor weight, torch::Tensor bias) {
    const int rows = x.size(0), depth = x.size(1), columns = weight.size(0);
    auto y = torch::empty({rows, columns}, x.options());
    cublasLtMatmulDesc_t product;
    MUST(cublasLtMatmulDescCreate(&product, CUBLAS_COMPUTE_32F_FAST_TF32, CUDA_R_32F));
    set(product, CUBLASLT_MATMUL_DESC_TRANSA, CUBLAS_OP_T);
    set(product, CUBLASLT_MATMUL_DESC_EPILOGUE, CUBLASLT_EPILOGUE_RELU_BIAS);
    set(product, CUBLASLT_MATMUL_DESC_BIAS_POINTER, bias.data_ptr<float>());
    const auto left = matrix(depth, columns), right = matrix(depth, rows);
    const auto result = matrix(columns, rows);
    const float one = 1.0f, zero = 0.0f;
    MUST(cublasLtMatmul(at::cuda::getCurrentCUDABlasLtHandle(), product, &one,
                        weight.data_ptr<float>(), left, x.data_ptr<float>(), right, &zero,
                        y.data_ptr<float>(), result, y.data_ptr<float>(), result, nullptr, nullptr,
                        0, at::cuda::getCurrentCUDAStream()));
    for (const auto layout : {left, right, result}) MUST(cublasLtMatrixLayoutDestroy(layout));
    MUST(cublasLtMatmulDescDestroy(product));
    return y;
}
"""

extension = load_inline(
    name="product_epilogue",
    cpp_sources="torch::Tensor layer(torch::Tensor, torch::Tensor, torch::Tensor);",
    cuda_sources=source,
    functions=["layer"],
    extra_ldflags=["-lcublasLt"],
)


class ModelNew(nn.Module):
    def __init__(self, in_features, out_features, bias_shape):
        super().__init__()
        self.gemm = nn.Linear(in_features, out_features, bias=False)
        self.bias = nn.Parameter(torch.randn(bias_shape))

    def forward(self, x):
        return extension.layer(x.contiguous(), self.gemm.weight, self.bias)
