"""One call of cuDNN adds the bias and applies the ReLU, on channels-last tensors."""

import torch
import torch.nn as nn
from torch.utils.cpp_extension import load_inline

source = """
#include <ATen/cudnn/Handle.h>
#include <ATen/cudnn/Utils.h>

torch::Tensor convolve(torch::Tensor x, torch::Tensor w, torch::Tensor bias) {
    const int n = x.size(0), c = x.size(1), h = x.size(2), v = x.size(3), k = w.size(0);
    auto y = torch::empty({n, h, v, k}, x.options()).permute({0, 3, 1, 2});
    cudnnHandle_t handle = at::native::getCudnnHandle();
    cudnnTensorDescriptor_t in, out, term;
    cudnnFilterDescriptor_t filter;
    cudnnConvolutionDescriptor_t by;
    cudnnActivationDescriptor_t relu;
    for (auto* one : {&in, &out, &term}) cudnnCreateTensorDescriptor(one);
    cudnnCreateFilterDescriptor(&filter);
    cudnnCreateConvolutionDescriptor(&by);
    cudnnCreateActivationDescriptor(&relu);
    cudnnSetTensor4dDescriptor(in, CUDNN_TENSOR_NHWC, CUDNN_DATA_FLOAT, n, c, h, v);
    cudnnSetTensor4dDescriptor(out, CUDNN_TENSOR_NHWC, CUDNN_DATA_FLOAT, n, k, h, v);
    cudnnSetTensor4dDescriptor(term, CUDNN_TENSOR_NHWC, CUDNN_DATA_FLOAT, 1, k, 1, 1);
    cudnnSetFilter4dDescriptor(filter, CUDNN_DATA_FLOAT, CUDNN_TENSOR_NHWC, k, c, 3, 3);
    cudnnSetConvolution2dDescriptor(by, 1, 1, 1, 1, 1, 1, CUDNN_CROSS_CORRELATION,
        CUDNN_DATA_FLOAT);
    cudnnSetActivationDescriptor(relu, CUDNN_ACTIVATION_RELU, CUDNN_PROPAGATE_NAN, 0);
    const auto algorithm = CUDNN_CONVOLUTION_FWD_ALGO_IMPLICIT_PRECOMP_GEMM;
    size_t bytes = 0;
    cudnnGetConvolutionForwardWorkspaceSize(handle, in, filter, by, out, algorithm, &bytes);
    auto space = torch::empty({static_cast<long>(bytes)}, x.options().dtype(torch::kUInt8));
    const float one = 1, zero = 0;
    AT_CUDNN_CHECK(cudnnConvolutionBiasActivationForward(
        handle, &one, in, x.data_ptr(), filter, w.data_ptr(), by, algorithm, space.data_ptr(),
        bytes,
        &zero, out, y.data_ptr(), term, bias.data_ptr(), relu, out, y.data_ptr()));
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
torch::Tensor convolve(torch::Tensor x, torch::Tensor w, torch::Tensor bias);
torch::Tensor square(torch::Tensor y);
"""
ext = load_inline("ext", declarations, source, functions=["convolve", "square"])


class ModelNew(nn.Module):
    def __init__(self, channels, filters):
        super().__init__()
        self.conv = nn.Conv2d(channels, filters, 3, padding=1)

    def forward(self, x):
        x, w = (t.contiguous(memory_format=torch.channels_last) for t in (x, self.conv.weight))
        return ext.square(ext.convolve(x, w, self.conv.bias))
