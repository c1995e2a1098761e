// Stand-ins for PyTorch's CUDA streams, guards and device queries. A recording has one device, and
// its steps run in program order, so every stream is the default stream and guards do nothing.
#pragma once

#include <cublas_v2.h>
#include <cuda_runtime.h>

#include "tensor.h"

namespace c10 {

struct DeviceGuard {
  template <typename... Arguments>
  DeviceGuard(const Arguments&...) {}
  void set_device(Device) {}
  void set_index(int) {}
};
using OptionalDeviceGuard = DeviceGuard;

namespace cuda {

using CUDAGuard = DeviceGuard;
using OptionalCUDAGuard = DeviceGuard;
using CUDAStreamGuard = DeviceGuard;

struct CUDAStream {
  cudaStream_t stream() const { return nullptr; }
  operator cudaStream_t() const { return stream(); }
  void synchronize() const {}
};
inline CUDAStream getCurrentCUDAStream(int /*device*/ = -1) { return {}; }
inline CUDAStream getDefaultCUDAStream(int /*device*/ = -1) { return {}; }
inline CUDAStream getStreamFromPool(bool /*high_priority*/ = false, int /*device*/ = -1) {
  return {};
}
inline void setCurrentCUDAStream(CUDAStream) {}
inline DeviceIndex current_device() { return 0; }
inline DeviceIndex device_count() { return 1; }
inline void set_device(int) {}

}  // namespace cuda
}  // namespace c10

namespace at {

inline Device device_of(const Tensor& tensor) { return tensor.device(); }

namespace cuda {
using namespace c10::cuda;

inline cudaDeviceProp* getDeviceProperties(int /*device*/) {
  static cudaDeviceProp properties;
  cudaGetDeviceProperties(&properties, 0);
  return &properties;
}
inline cudaDeviceProp* getCurrentDeviceProperties() { return getDeviceProperties(0); }
inline cublasHandle_t getCurrentCUDABlasHandle() {
  cublasHandle_t handle = nullptr;
  cublasCreate(&handle);
  return handle;
}
inline int warp_size() { return C10_WARP_SIZE; }
inline bool is_available() { return true; }
inline void synchronize(int /*device*/ = -1) {}

}  // namespace cuda
}  // namespace at

namespace torch {
namespace cuda = at::cuda;
}  // namespace torch
