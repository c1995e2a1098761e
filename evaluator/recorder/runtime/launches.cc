// Launches and function attributes of the CUDA runtime API.
#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/model/tasks/plan.h"
#include "evaluator/recorder/runtime/device_memory.h"
#include "evaluator/recorder/runtime/occupancy.h"
#include "evaluator/recorder/runtime/recorded_case.h"
#include "evaluator/recorder/runtime/streams.h"
#include "evaluator/recorder/standin/cuda_runtime_api.h"
#include "evaluator/recorder/standin/warpsmith_launch.h"

namespace warpsmith::recorder {
namespace {

constexpr int kSmsPerCluster = 16;  // The largest cluster fills a graphics processing cluster.

// These are the values that cudaFuncSetAttribute has set for one kernel.
struct KernelSettings {
  int64_t max_dynamic_shared_bytes = -1;
  int carveout_percent = -1;
  std::array<uint32_t, 3> cluster = {1, 1, 1};
};

struct LaunchState {
  std::vector<RecordedStep> pushed;  // An argument of a launch may launch another kernel first.
  std::map<const WarpsmithKernel*, KernelSettings> settings;
  bool probing = false;
  const WarpsmithKernel* probed = nullptr;
};

LaunchState& Launches() {
  static auto& state = *new LaunchState;
  return state;
}

// Returns the record of the kernel whose stub is at this address. The stub only takes the addresses
// of its parameters, so the x86-64 calling convention allows this call without arguments.
const WarpsmithKernel& KernelAt(const void* stub) {
  LaunchState& state = Launches();
  state.probed = nullptr;
  state.probing = true;
  if (stub != nullptr) reinterpret_cast<void (*)()>(const_cast<void*>(stub))();
  state.probing = false;
  if (state.probed == nullptr) Reject("the function is not a __global__ function");
  return *state.probed;
}

int64_t StaticSharedBytes(const WarpsmithKernel& kernel) {
  // The host device reports the sum over all kernels, which says nothing about this one.
  return Request().device.kind == DeviceKind::kHost ? 0 : std::max(kernel.static_shared_bytes, 0);
}

int64_t MaxDynamicSharedBytes(const WarpsmithKernel& kernel) {
  const int64_t set = Launches().settings[&kernel].max_dynamic_shared_bytes;
  return set >= 0 ? set : kDefaultSharedBytes - StaticSharedBytes(kernel);
}

int MaxThreads(const WarpsmithKernel& kernel) {
  int threads = Request().device.max_threads_per_block;
  if (kernel.max_threads_per_block > 0) threads = std::min(threads, kernel.max_threads_per_block);
  while (threads > 32 && ResidentBlocks(Request().device, {threads, kernel.registers}) == 0)
    threads -= 32;
  return threads;
}

RecordedStep LaunchStep(dim3 grid, dim3 block, size_t shared_bytes, cudaStream_t stream) {
  RecordedStep step;
  step.line = warpsmith_source_line();
  step.grid = {grid.x, grid.y, grid.z};
  step.block = {block.x, block.y, block.z};
  step.shared_bytes = shared_bytes;
  step.stream = StreamNumber(stream);
  return step;
}

RecordedStep LaunchStep(const cudaLaunchConfig_t& configuration) {
  RecordedStep step = LaunchStep(configuration.gridDim, configuration.blockDim,
                                 configuration.dynamicSmemBytes, configuration.stream);
  // The other attributes are hints, or they relax an order that the plan keeps.
  for (unsigned int i = 0; i < configuration.numAttrs; ++i) {
    const auto& [id, padding, value] = configuration.attrs[i];
    if (id == cudaLaunchAttributeCooperative) step.cooperative = value.cooperative != 0;
    if (id == cudaLaunchAttributeClusterDimension)
      step.cluster = {value.clusterDim.x, value.clusterDim.y, value.clusterDim.z};
    if (id == cudaLaunchAttributePreferredSharedMemoryCarveout)
      step.carveout_percent = static_cast<int32_t>(value.sharedMemCarveout);
  }
  return step;
}

cudaError_t RecordLaunch(RecordedStep step, const WarpsmithKernel& kernel,
                         const void* const* arguments) {
  // CUDA skips an empty grid with an error that correct code for an empty input may ignore.
  if (std::ranges::count(step.grid, 0U) > 0)
    return SetError(cudaErrorInvalidConfiguration, "the grid is empty", step.line);
  const int64_t allowed_bytes = MaxDynamicSharedBytes(kernel);
  if (step.shared_bytes > static_cast<uint64_t>(allowed_bytes) &&
      step.shared_bytes <= static_cast<uint64_t>(Request().device.max_shared_bytes))
    FailCase("the launch needs " + std::to_string(step.shared_bytes) +
                 " bytes of dynamic shared memory, but the kernel's limit is " +
                 std::to_string(allowed_bytes) +
                 "; raise it with cudaFuncAttributeMaxDynamicSharedMemorySize",
             step.line);

  const KernelSettings& settings = Launches().settings[&kernel];
  if (step.carveout_percent < 0) step.carveout_percent = settings.carveout_percent;
  if (step.cluster == KernelSettings().cluster) step.cluster = settings.cluster;
  step.kernel = kernel.index;
  uint64_t total_bytes = 0;
  for (uint32_t i = 0; i < kernel.parameter_count; ++i) {
    total_bytes += kernel.parameter_bytes[i];
    if (total_bytes > kMaxParameterBytes)
      Reject("the kernel's parameters exceed " + std::to_string(kMaxParameterBytes) + " bytes",
             step.line);
    std::string bytes(static_cast<const char*>(arguments[i]), kernel.parameter_bytes[i]);
    kernel.clear_padding(i, bytes.data());
    step.arguments.push_back(Hexadecimal(DeviceArgument(bytes)));
  }
  return AppendStep(std::move(step));
}

}  // namespace

extern "C" {

bool warpsmith_push_launch(dim3 grid, dim3 block, size_t shared_bytes, cudaStream_t stream) {
  Launches().pushed.push_back(LaunchStep(grid, block, shared_bytes, stream));
  return false;
}

void warpsmith_kernel_called(const WarpsmithKernel* kernel, const void* const* arguments) {
  LaunchState& state = Launches();
  if (state.probing) {
    state.probed = kernel;
    return;
  }
  if (state.pushed.empty()) Reject("host code calls this kernel without <<<grid, block>>>");
  RecordedStep step = std::move(state.pushed.back());
  state.pushed.pop_back();
  RecordLaunch(std::move(step), *kernel, arguments);
}

cudaError_t cudaLaunchKernel(const void* kernel, dim3 grid, dim3 block, void** arguments,
                             size_t shared_bytes, cudaStream_t stream) {
  return RecordLaunch(LaunchStep(grid, block, shared_bytes, stream), KernelAt(kernel), arguments);
}

cudaError_t cudaLaunchCooperativeKernel(const void* kernel, dim3 grid, dim3 block, void** arguments,
                                        size_t shared_bytes, cudaStream_t stream) {
  RecordedStep step = LaunchStep(grid, block, shared_bytes, stream);
  step.cooperative = true;
  return RecordLaunch(std::move(step), KernelAt(kernel), arguments);
}

cudaError_t cudaLaunchKernelExC(const cudaLaunchConfig_t* configuration, const void* kernel,
                                void** arguments) {
  return RecordLaunch(LaunchStep(*configuration), KernelAt(kernel), arguments);
}

cudaError_t cudaFuncSetAttribute(const void* stub, cudaFuncAttribute attribute, int value) {
  const WarpsmithKernel& kernel = KernelAt(stub);
  KernelSettings& settings = Launches().settings[&kernel];
  switch (attribute) {
    case cudaFuncAttributeMaxDynamicSharedMemorySize: {
      const int64_t limit = Request().device.max_shared_bytes - StaticSharedBytes(kernel);
      if (value < 0 || value > limit)
        return SetError(cudaErrorInvalidValue,
                        "cudaFuncSetAttribute asked for " + std::to_string(value) +
                            " bytes of dynamic shared memory, but this device allows " +
                            std::to_string(limit));
      settings.max_dynamic_shared_bytes = value;
      break;
    }
    case cudaFuncAttributePreferredSharedMemoryCarveout:
      if (value < -1 || value > 100)
        return SetError(cudaErrorInvalidValue, "the carveout must be a percentage or -1");
      settings.carveout_percent = value;
      break;
    case cudaFuncAttributeRequiredClusterWidth:
    case cudaFuncAttributeRequiredClusterHeight:
    case cudaFuncAttributeRequiredClusterDepth:
      settings.cluster[attribute - cudaFuncAttributeRequiredClusterWidth] = std::max(value, 1);
      break;
    default: break;
  }
  return cudaSuccess;
}

cudaError_t cudaFuncSetCacheConfig(const void* kernel, cudaFuncCache preference) {
  const int percent = preference == cudaFuncCachePreferShared  ? 100
                      : preference == cudaFuncCachePreferEqual ? 50
                      : preference == cudaFuncCachePreferL1    ? 0
                                                               : -1;
  return cudaFuncSetAttribute(kernel, cudaFuncAttributePreferredSharedMemoryCarveout, percent);
}

cudaError_t cudaFuncGetAttributes(cudaFuncAttributes* attributes, const void* stub) {
  const WarpsmithKernel& kernel = KernelAt(stub);
  const SmLimits limits = LimitsOf(Request().device);
  *attributes = {};
  attributes->sharedSizeBytes = static_cast<size_t>(std::max(kernel.static_shared_bytes, 0));
  attributes->localSizeBytes = static_cast<size_t>(std::max(kernel.local_bytes, 0));
  attributes->maxThreadsPerBlock = MaxThreads(kernel);
  // The host device has no registers, and host code may divide by their number.
  attributes->numRegs = kernel.registers > 0 ? kernel.registers : 32;
  attributes->ptxVersion = attributes->binaryVersion = limits.major * 10 + limits.minor;
  attributes->maxDynamicSharedSizeBytes = static_cast<int>(MaxDynamicSharedBytes(kernel));
  attributes->preferredShmemCarveout = Launches().settings[&kernel].carveout_percent;
  return cudaSuccess;
}

cudaError_t cudaOccupancyMaxActiveBlocksPerMultiprocessor(int* blocks, const void* stub,
                                                          int threads, size_t shared_bytes) {
  const WarpsmithKernel& kernel = KernelAt(stub);
  *blocks = 0;
  if (threads < 1) return SetError(cudaErrorInvalidValue, "the block size must be positive");
  if (threads <= MaxThreads(kernel) &&
      shared_bytes <= static_cast<uint64_t>(MaxDynamicSharedBytes(kernel)))
    *blocks = ResidentBlocks(
        Request().device,
        {threads, kernel.registers, StaticSharedBytes(kernel) + static_cast<int64_t>(shared_bytes),
         Launches().settings[&kernel].carveout_percent});
  return cudaSuccess;
}

cudaError_t cudaOccupancyMaxActiveClusters(int* clusters, const void* kernel,
                                           const cudaLaunchConfig_t* configuration) {
  const RecordedStep step = LaunchStep(*configuration);
  const auto size = static_cast<int>(step.cluster[0] * step.cluster[1] * step.cluster[2]);
  if (size < 1) return SetError(cudaErrorInvalidValue, "the cluster is empty");
  int blocks = 0;
  const cudaError_t error = cudaOccupancyMaxActiveBlocksPerMultiprocessor(
      &blocks, kernel, static_cast<int>(step.block[0] * step.block[1] * step.block[2]),
      step.shared_bytes);
  // DeviceFacts does not describe how multiprocessors are grouped. A pair always fits, and for
  // larger clusters this estimate gives up one group's worth of multiprocessors.
  const int sm_count = Request().device.sm_count;
  const int groups = std::max(sm_count / kSmsPerCluster - 1, 1);
  *clusters =
      blocks * (size <= 2 ? sm_count / size : groups * (std::min(sm_count, kSmsPerCluster) / size));
  return error;
}

}  // extern "C"

}  // namespace warpsmith::recorder
