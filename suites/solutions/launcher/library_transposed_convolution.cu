// cuDNN's backward pass of a padded true convolution is the correlation. Its heuristic chooses
// the algorithm.
#include <cudnn.h>

extern "C" void solve(const float* signal, const float* taps, float* y, int n, int k) {
    cudnnHandle_t handle;
    cudnnTensorDescriptor_t in, out;
    cudnnFilterDescriptor_t filter;
    cudnnConvolutionDescriptor_t by;
    cudnnCreate(&handle);
    cudnnCreateTensorDescriptor(&in);
    cudnnCreateTensorDescriptor(&out);
    cudnnCreateFilterDescriptor(&filter);
    cudnnCreateConvolutionDescriptor(&by);
    cudnnSetTensor4dDescriptor(in, CUDNN_TENSOR_NCHW, CUDNN_DATA_FLOAT, 1, 1, 1, n);
    cudnnSetTensor4dDescriptor(out, CUDNN_TENSOR_NCHW, CUDNN_DATA_FLOAT, 1, 1, 1, n - k + 1);
    cudnnSetFilter4dDescriptor(filter, CUDNN_DATA_FLOAT, CUDNN_TENSOR_NCHW, 1, 1, 1, k);
    cudnnSetConvolution2dDescriptor(by, 0, k - 1, 1, 1, 1, 1, CUDNN_CONVOLUTION, CUDNN_DATA_FLOAT);
    cudnnSetConvolutionMathType(by, CUDNN_FMA_MATH);
    cudnnConvolutionBwdDataAlgoPerf_t best;
    int found = 0;
    cudnnGetConvolutionBackwardDataAlgorithm_v7(handle, filter, in, by, out, 1, &found, &best);
    void* workspace = nullptr;
    cudaMalloc(&workspace, best.memory + 1);
    const float one = 1.0f, zero = 0.0f;
    cudnnConvolutionBackwardData(handle, &one, filter, taps, in, signal, by, best.algo, workspace,
                                 best.memory, &zero, out, y);
    cudaFree(workspace);
    cudnnDestroy(handle);
}
