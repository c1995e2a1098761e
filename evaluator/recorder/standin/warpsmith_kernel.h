// The record that each kernel's stub holds. The compiler finds it in the object by the name of its
// variable, and fills it after it has compiled the device part.
#pragma once

#include <stdint.h>

struct WarpsmithKernel {
  static constexpr uint32_t kMaxParameters = 64;

  int32_t index;  // This is an index into CompiledCandidate::kernels.
  // These come from KernelInfo, where -1 means unknown.
  int32_t registers, static_shared_bytes, local_bytes, max_threads_per_block;
  uint32_t parameter_count;
  uint32_t parameter_bytes[kMaxParameters];
  // Zeroes the padding in a copy of an argument. Stale bytes there could look like a device
  // address.
  void (*clear_padding)(uint32_t parameter, void* bytes);
};
