// Stand-ins for PyTorch's CUDA streams, guards and device queries. A recording has one device, so
// device guards do nothing.
#pragma once

#include <cuda_runtime.h>
#include <warpsmith_recorder.h>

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

struct CUDAStream {
  cudaStream_t handle = nullptr;

  cudaStream_t stream() const { return handle; }
  operator cudaStream_t() const { return handle; }
  bool operator==(const CUDAStream& other) const { return handle == other.handle; }
  void synchronize() const {
    if (const cudaError_t error = cudaStreamSynchronize(handle))
      throw Error(cudaGetErrorString(error));
  }
};
inline CUDAStream getCurrentCUDAStream(int /*device*/ = -1) {
  return {static_cast<cudaStream_t>(warpsmith_current_stream())};
}
inline CUDAStream getDefaultCUDAStream(int /*device*/ = -1) { return {}; }
inline CUDAStream getStreamFromExternal(cudaStream_t stream, int /*device*/) { return {stream}; }
inline CUDAStream getStreamFromPool(bool /*high_priority*/ = false, int /*device*/ = -1) {
  CUDAStream stream;
  cudaStreamCreateWithFlags(&stream.handle, cudaStreamNonBlocking);
  return stream;
}
inline void setCurrentCUDAStream(CUDAStream stream) { warpsmith_set_current_stream(stream.handle); }

class CUDAStreamGuard {
 public:
  explicit CUDAStreamGuard(CUDAStream stream) { setCurrentCUDAStream(stream); }
  CUDAStreamGuard(const CUDAStreamGuard&) = delete;
  CUDAStreamGuard& operator=(const CUDAStreamGuard&) = delete;
  ~CUDAStreamGuard() { setCurrentCUDAStream(original_); }

 private:
  CUDAStream original_ = getCurrentCUDAStream();
};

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
inline int warp_size() { return C10_WARP_SIZE; }
inline bool is_available() { return true; }
inline void synchronize(int /*device*/ = -1) {
  if (const cudaError_t error = cudaDeviceSynchronize()) throw Error(cudaGetErrorString(error));
}

}  // namespace cuda
}  // namespace at

namespace torch {
namespace cuda = at::cuda;
}  // namespace torch
