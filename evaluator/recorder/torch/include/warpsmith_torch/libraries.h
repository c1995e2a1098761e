// Stand-ins for PyTorch's cuBLAS handles, and for its settings of cuBLAS and cuDNN.
#pragma once

#include <cublasLt.h>
#include <cublas_v2.h>

#include "checks.h"
#include "streams.h"

namespace at {

// The settings are those of `torch.backends` in the tracer's process.
class Context {
 public:
  void setAllowTF32CuBLAS(bool on) { Set("cuda.matmul.allow_tf32", on); }
  void setAllowFP16AccumulationCuBLAS(bool on) { Set("cuda.matmul.allow_fp16_accumulation", on); }
  void setAllowTF32CuDNN(bool on) { Set("cudnn.allow_tf32", on); }
  void setBenchmarkCuDNN(bool on) { Set("cudnn.benchmark", on); }
  void setDeterministicCuDNN(bool on) { Set("cudnn.deterministic", on); }
  bool allowTF32CuBLAS() const { return Ask("uses_tf32", "matmul"); }
  bool allowTF32CuDNN() const { return Ask("uses_tf32", "convolution"); }

  static bool Ask(const char* request, const Value& family) {
    return warpsmith_torch::Ask(request, {&family}).AsInteger(0, 1) != 0;
  }

 private:
  static void Set(const Value& name, const Value& on) {
    warpsmith_torch::Ask("set_backend", {&name, &on});
  }
};

inline Context& globalContext() {
  static Context context;
  return context;
}

namespace cuda {

inline cublasHandle_t getCurrentCUDABlasHandle() {
  cublasHandle_t handle = nullptr;
  cublasCreate(&handle);
  cublasSetStream(handle, getCurrentCUDAStream());
  warpsmith_cublas_follow_pytorch(handle, globalContext().allowTF32CuBLAS(),
                                  Context::Ask("has_changed_tf32", "matmul"));
  return handle;
}

inline cublasLtHandle_t getCurrentCUDABlasLtHandle() {
  cublasLtHandle_t handle = nullptr;
  cublasLtCreate(&handle);
  return handle;
}

}  // namespace cuda
}  // namespace at

#define TORCH_CUDABLAS_CHECK(call)                                       \
  do {                                                                   \
    const cublasStatus_t warpsmith_status = (call);                      \
    TORCH_CHECK(warpsmith_status == CUBLAS_STATUS_SUCCESS,               \
                "CUDA error: ", cublasGetStatusString(warpsmith_status)) \
  } while (0)

#define AT_CUDNN_CHECK(call, ...)                                       \
  do {                                                                  \
    const cudnnStatus_t warpsmith_status = (call);                      \
    TORCH_CHECK(warpsmith_status == CUDNN_STATUS_SUCCESS,               \
                "cuDNN error: ", cudnnGetErrorString(warpsmith_status)) \
  } while (0)
