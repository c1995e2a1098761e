// The stand-in for cuDNN's legacy API. Its forward convolutions, and the operations that usually
// follow them, are recorded as operator steps. The compiler rejects other functions by name. The
// runner allocates the workspace, so no algorithm needs one here.
#pragma once

#include <stddef.h>

#include "cuda_runtime.h"

#define CUDNN_MAJOR 9
#define CUDNN_MINOR 19
#define CUDNN_PATCHLEVEL 0
#define CUDNN_VERSION (CUDNN_MAJOR * 10000 + CUDNN_MINOR * 100 + CUDNN_PATCHLEVEL)
#define CUDNN_DIM_MAX 8

enum cudnnStatus_t {
  CUDNN_STATUS_SUCCESS = 0,
  CUDNN_STATUS_NOT_INITIALIZED = 1001,
  CUDNN_STATUS_BAD_PARAM = 2000,
  CUDNN_STATUS_NOT_SUPPORTED = 3000,
};
enum cudnnDataType_t {
  CUDNN_DATA_FLOAT = 0,
  CUDNN_DATA_DOUBLE = 1,
  CUDNN_DATA_HALF = 2,
  CUDNN_DATA_BFLOAT16 = 9,
};
enum cudnnTensorFormat_t { CUDNN_TENSOR_NCHW = 0, CUDNN_TENSOR_NHWC = 1 };
enum cudnnConvolutionMode_t { CUDNN_CONVOLUTION = 0, CUDNN_CROSS_CORRELATION = 1 };
enum cudnnMathType_t {
  CUDNN_DEFAULT_MATH = 0,
  CUDNN_TENSOR_OP_MATH = 1,
  CUDNN_TENSOR_OP_MATH_ALLOW_CONVERSION = 2,
  CUDNN_FMA_MATH = 3,
};
enum cudnnDeterminism_t { CUDNN_NON_DETERMINISTIC = 0, CUDNN_DETERMINISTIC = 1 };
enum cudnnNanPropagation_t { CUDNN_NOT_PROPAGATE_NAN = 0, CUDNN_PROPAGATE_NAN = 1 };
enum cudnnActivationMode_t { CUDNN_ACTIVATION_RELU = 1, CUDNN_ACTIVATION_IDENTITY = 5 };
enum cudnnSoftmaxAlgorithm_t {
  CUDNN_SOFTMAX_FAST = 0,
  CUDNN_SOFTMAX_ACCURATE = 1,
  CUDNN_SOFTMAX_LOG = 2,
};
enum cudnnSoftmaxMode_t { CUDNN_SOFTMAX_MODE_INSTANCE = 0, CUDNN_SOFTMAX_MODE_CHANNEL = 1 };
enum cudnnConvolutionFwdAlgo_t {
  CUDNN_CONVOLUTION_FWD_ALGO_IMPLICIT_GEMM = 0,
  CUDNN_CONVOLUTION_FWD_ALGO_IMPLICIT_PRECOMP_GEMM = 1,
  CUDNN_CONVOLUTION_FWD_ALGO_GEMM = 2,
  CUDNN_CONVOLUTION_FWD_ALGO_DIRECT = 3,
  CUDNN_CONVOLUTION_FWD_ALGO_FFT = 4,
  CUDNN_CONVOLUTION_FWD_ALGO_FFT_TILING = 5,
  CUDNN_CONVOLUTION_FWD_ALGO_WINOGRAD = 6,
  CUDNN_CONVOLUTION_FWD_ALGO_WINOGRAD_NONFUSED = 7,
  CUDNN_CONVOLUTION_FWD_ALGO_COUNT = 8,
};
enum cudnnConvolutionBwdDataAlgo_t {
  CUDNN_CONVOLUTION_BWD_DATA_ALGO_0 = 0,
  CUDNN_CONVOLUTION_BWD_DATA_ALGO_1 = 1,
  CUDNN_CONVOLUTION_BWD_DATA_ALGO_FFT = 2,
  CUDNN_CONVOLUTION_BWD_DATA_ALGO_FFT_TILING = 3,
  CUDNN_CONVOLUTION_BWD_DATA_ALGO_WINOGRAD = 4,
  CUDNN_CONVOLUTION_BWD_DATA_ALGO_WINOGRAD_NONFUSED = 5,
  CUDNN_CONVOLUTION_BWD_DATA_ALGO_COUNT = 6,
};

struct cudnnContext {
  cudaStream_t stream;
};
struct cudnnTensorStruct {
  cudnnDataType_t type;
  int rank;
  long long sizes[CUDNN_DIM_MAX], strides[CUDNN_DIM_MAX];
};
struct cudnnFilterStruct {
  cudnnTensorStruct tensor;
  cudnnTensorFormat_t format;
};
struct cudnnConvolutionStruct {
  int rank, groups;
  int padding[CUDNN_DIM_MAX], stride[CUDNN_DIM_MAX], dilation[CUDNN_DIM_MAX];
  cudnnConvolutionMode_t mode;
  cudnnDataType_t compute;
  cudnnMathType_t math;
  bool searched;  // Host code has asked for the best algorithm, which only a GPU can name.
};
struct cudnnActivationStruct {
  cudnnActivationMode_t mode;
};
using cudnnHandle_t = cudnnContext*;
using cudnnTensorDescriptor_t = cudnnTensorStruct*;
using cudnnFilterDescriptor_t = cudnnFilterStruct*;
using cudnnConvolutionDescriptor_t = cudnnConvolutionStruct*;
using cudnnActivationDescriptor_t = cudnnActivationStruct*;

template <typename Algorithm>
struct warpsmith_cudnn_choice {
  Algorithm algo;
  cudnnStatus_t status;
  float time;
  size_t memory;
  cudnnDeterminism_t determinism;
  cudnnMathType_t mathType;
  int reserved[3];
};
using cudnnConvolutionFwdAlgoPerf_t = warpsmith_cudnn_choice<cudnnConvolutionFwdAlgo_t>;
using cudnnConvolutionBwdDataAlgoPerf_t = warpsmith_cudnn_choice<cudnnConvolutionBwdDataAlgo_t>;

extern "C" {
const char* cudnnGetErrorString(cudnnStatus_t status);
// `features` is the output of the forward pass.
size_t warpsmith_cudnn_workspace(cudnnFilterDescriptor_t filter, cudnnTensorDescriptor_t features,
                                 int algorithm, bool transposed);
cudnnStatus_t cudnnSetTensorNdDescriptor(cudnnTensorDescriptor_t tensor, cudnnDataType_t type,
                                         int rank, const int sizes[], const int strides[]);
cudnnStatus_t cudnnSetTensorNdDescriptorEx(cudnnTensorDescriptor_t tensor,
                                           cudnnTensorFormat_t format, cudnnDataType_t type,
                                           int rank, const int sizes[]);
cudnnStatus_t cudnnSetConvolutionNdDescriptor(cudnnConvolutionDescriptor_t convolution, int rank,
                                              const int padding[], const int stride[],
                                              const int dilation[], cudnnConvolutionMode_t mode,
                                              cudnnDataType_t compute);
cudnnStatus_t cudnnGetConvolutionNdForwardOutputDim(cudnnConvolutionDescriptor_t convolution,
                                                    cudnnTensorDescriptor_t x,
                                                    cudnnFilterDescriptor_t w, int rank,
                                                    int sizes[]);
cudnnStatus_t cudnnConvolutionForward(cudnnHandle_t handle, const void* alpha,
                                      cudnnTensorDescriptor_t x_layout, const void* x,
                                      cudnnFilterDescriptor_t w_layout, const void* w,
                                      cudnnConvolutionDescriptor_t convolution,
                                      cudnnConvolutionFwdAlgo_t, void* workspace, size_t bytes,
                                      const void* beta, cudnnTensorDescriptor_t y_layout, void* y);
// This is the forward pass of a transposed convolution.
cudnnStatus_t cudnnConvolutionBackwardData(cudnnHandle_t handle, const void* alpha,
                                           cudnnFilterDescriptor_t w_layout, const void* w,
                                           cudnnTensorDescriptor_t dy_layout, const void* dy,
                                           cudnnConvolutionDescriptor_t convolution,
                                           cudnnConvolutionBwdDataAlgo_t, void* workspace,
                                           size_t bytes, const void* beta,
                                           cudnnTensorDescriptor_t dx_layout, void* dx);
cudnnStatus_t cudnnConvolutionBiasActivationForward(
    cudnnHandle_t handle, const void* alpha, cudnnTensorDescriptor_t x_layout, const void* x,
    cudnnFilterDescriptor_t w_layout, const void* w, cudnnConvolutionDescriptor_t convolution,
    cudnnConvolutionFwdAlgo_t, void* workspace, size_t bytes, const void* z_factor,
    cudnnTensorDescriptor_t z_layout, const void* z, cudnnTensorDescriptor_t bias_layout,
    const void* bias, cudnnActivationDescriptor_t activation, cudnnTensorDescriptor_t y_layout,
    void* y);
cudnnStatus_t cudnnAddTensor(cudnnHandle_t handle, const void* alpha,
                             cudnnTensorDescriptor_t a_layout, const void* a, const void* beta,
                             cudnnTensorDescriptor_t c_layout, void* c);
cudnnStatus_t cudnnSoftmaxForward(cudnnHandle_t handle, cudnnSoftmaxAlgorithm_t algorithm,
                                  cudnnSoftmaxMode_t mode, const void* alpha,
                                  cudnnTensorDescriptor_t x_layout, const void* x, const void* beta,
                                  cudnnTensorDescriptor_t y_layout, void* y);
}

// Stores a value through a pointer that the caller has passed.
template <typename T, typename Value>
cudnnStatus_t warpsmith_cudnn_set(T* place, Value value) {
  if (place == nullptr) return CUDNN_STATUS_BAD_PARAM;
  *place = value;
  return CUDNN_STATUS_SUCCESS;
}

#define WARPSMITH_CUDNN_OBJECT(name, ...)                                \
  inline cudnnStatus_t cudnnCreate##name(decltype(__VA_ARGS__)** made) { \
    return warpsmith_cudnn_set(made, new __VA_ARGS__);                   \
  }                                                                      \
  inline cudnnStatus_t cudnnDestroy##name(decltype(__VA_ARGS__)* made) { \
    delete made;                                                         \
    return CUDNN_STATUS_SUCCESS;                                         \
  }
WARPSMITH_CUDNN_OBJECT(, cudnnContext{})
WARPSMITH_CUDNN_OBJECT(TensorDescriptor, cudnnTensorStruct{})
WARPSMITH_CUDNN_OBJECT(FilterDescriptor, cudnnFilterStruct{})
WARPSMITH_CUDNN_OBJECT(ConvolutionDescriptor, cudnnConvolutionStruct{0, 1})
WARPSMITH_CUDNN_OBJECT(ActivationDescriptor, cudnnActivationStruct{})
#undef WARPSMITH_CUDNN_OBJECT

inline size_t cudnnGetVersion() { return CUDNN_VERSION; }
inline cudnnStatus_t cudnnSetStream(cudnnHandle_t handle, cudaStream_t stream) {
  return warpsmith_cudnn_set(handle, cudnnContext{stream});
}
inline cudnnStatus_t cudnnSetTensor4dDescriptor(cudnnTensorDescriptor_t tensor,
                                                cudnnTensorFormat_t format, cudnnDataType_t type,
                                                int n, int c, int h, int w) {
  const int sizes[] = {n, c, h, w};
  return cudnnSetTensorNdDescriptorEx(tensor, format, type, 4, sizes);
}
inline cudnnStatus_t cudnnSetTensor4dDescriptorEx(cudnnTensorDescriptor_t tensor,
                                                  cudnnDataType_t type, int n, int c, int h, int w,
                                                  int n_stride, int c_stride, int h_stride,
                                                  int w_stride) {
  const int sizes[] = {n, c, h, w}, strides[] = {n_stride, c_stride, h_stride, w_stride};
  return cudnnSetTensorNdDescriptor(tensor, type, 4, sizes, strides);
}
inline cudnnStatus_t cudnnSetFilterNdDescriptor(cudnnFilterDescriptor_t filter,
                                                cudnnDataType_t type, cudnnTensorFormat_t format,
                                                int rank, const int sizes[]) {
  filter->format = format;
  return cudnnSetTensorNdDescriptorEx(&filter->tensor, format, type, rank, sizes);
}
inline cudnnStatus_t cudnnSetFilter4dDescriptor(cudnnFilterDescriptor_t filter,
                                                cudnnDataType_t type, cudnnTensorFormat_t format,
                                                int k, int c, int h, int w) {
  filter->format = format;
  return cudnnSetTensor4dDescriptor(&filter->tensor, format, type, k, c, h, w);
}
inline cudnnStatus_t cudnnSetConvolution2dDescriptor(cudnnConvolutionDescriptor_t convolution,
                                                     int pad_h, int pad_w, int stride_h,
                                                     int stride_w, int dilation_h, int dilation_w,
                                                     cudnnConvolutionMode_t mode,
                                                     cudnnDataType_t compute) {
  const int padding[] = {pad_h, pad_w}, stride[] = {stride_h, stride_w},
            dilation[] = {dilation_h, dilation_w};
  return cudnnSetConvolutionNdDescriptor(convolution, 2, padding, stride, dilation, mode, compute);
}
inline cudnnStatus_t cudnnSetConvolutionGroupCount(cudnnConvolutionDescriptor_t convolution,
                                                   int groups) {
  return warpsmith_cudnn_set(groups > 0 ? &convolution->groups : nullptr, groups);
}
inline cudnnStatus_t cudnnSetConvolutionMathType(cudnnConvolutionDescriptor_t convolution,
                                                 cudnnMathType_t math) {
  return warpsmith_cudnn_set(&convolution->math, math);
}
inline cudnnStatus_t cudnnSetActivationDescriptor(cudnnActivationDescriptor_t activation,
                                                  cudnnActivationMode_t mode, cudnnNanPropagation_t,
                                                  double) {
  return warpsmith_cudnn_set(activation, cudnnActivationStruct{mode});
}
inline cudnnStatus_t cudnnGetConvolution2dForwardOutputDim(cudnnConvolutionDescriptor_t convolution,
                                                           cudnnTensorDescriptor_t x,
                                                           cudnnFilterDescriptor_t filter, int* n,
                                                           int* c, int* h, int* w) {
  int sizes[4] = {};
  const cudnnStatus_t status =
      cudnnGetConvolutionNdForwardOutputDim(convolution, x, filter, 4, sizes);
  *n = sizes[0], *c = sizes[1], *h = sizes[2], *w = sizes[3];
  return status;
}

template <typename Algorithm>
cudnnStatus_t warpsmith_cudnn_choose(cudnnConvolutionDescriptor_t convolution, int wanted,
                                     int* found, warpsmith_cudnn_choice<Algorithm>* choices) {
  if (convolution == nullptr || wanted < 1 || choices == nullptr) return CUDNN_STATUS_BAD_PARAM;
  convolution->searched = true;
  const size_t bytes = warpsmith_cudnn_workspace(nullptr, nullptr, 1, false);
  choices[0] = {Algorithm(1),        CUDNN_STATUS_SUCCESS, 1, bytes,
                CUDNN_DETERMINISTIC, convolution->math,    {}};
  return warpsmith_cudnn_set(found, 1);
}

#define WARPSMITH_CUDNN_QUERIES(pass, short_pass, First, Second)                                 \
  inline cudnnStatus_t cudnnGetConvolution##pass##AlgorithmMaxCount(cudnnHandle_t, int* count) { \
    return warpsmith_cudnn_set(count, 1);                                                        \
  }                                                                                              \
  inline cudnnStatus_t cudnnGetConvolution##pass##Algorithm_v7(                                  \
      cudnnHandle_t, First, Second, cudnnConvolutionDescriptor_t by, cudnnTensorDescriptor_t,    \
      int wanted, int* found, cudnnConvolution##short_pass##AlgoPerf_t* choices) {               \
    return warpsmith_cudnn_choose(by, wanted, found, choices);                                   \
  }                                                                                              \
  inline constexpr auto cudnnFindConvolution##pass##Algorithm =                                  \
      cudnnGetConvolution##pass##Algorithm_v7;                                                   \
  inline cudnnStatus_t cudnnFindConvolution##pass##AlgorithmEx(                                  \
      cudnnHandle_t, First, const void*, Second, const void*, cudnnConvolutionDescriptor_t by,   \
      cudnnTensorDescriptor_t, void*, int wanted, int* found,                                    \
      cudnnConvolution##short_pass##AlgoPerf_t* choices, void*, size_t) {                        \
    return warpsmith_cudnn_choose(by, wanted, found, choices);                                   \
  }
WARPSMITH_CUDNN_QUERIES(Forward, Fwd, cudnnTensorDescriptor_t, cudnnFilterDescriptor_t)
WARPSMITH_CUDNN_QUERIES(BackwardData, BwdData, cudnnFilterDescriptor_t, cudnnTensorDescriptor_t)
#undef WARPSMITH_CUDNN_QUERIES

inline cudnnStatus_t cudnnGetConvolutionForwardWorkspaceSize(
    cudnnHandle_t, cudnnTensorDescriptor_t, cudnnFilterDescriptor_t w, cudnnConvolutionDescriptor_t,
    cudnnTensorDescriptor_t y, cudnnConvolutionFwdAlgo_t algorithm, size_t* bytes) {
  return warpsmith_cudnn_set(bytes, warpsmith_cudnn_workspace(w, y, algorithm, false));
}
inline cudnnStatus_t cudnnGetConvolutionBackwardDataWorkspaceSize(
    cudnnHandle_t, cudnnFilterDescriptor_t w, cudnnTensorDescriptor_t dy,
    cudnnConvolutionDescriptor_t, cudnnTensorDescriptor_t, cudnnConvolutionBwdDataAlgo_t algorithm,
    size_t* bytes) {
  return warpsmith_cudnn_set(bytes, warpsmith_cudnn_workspace(w, dy, algorithm, true));
}
