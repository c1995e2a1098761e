// The library warpsmith-launch.so, through which `warpsmith.load_kernel` and an optimized module
// enqueue all launches of a plan in one native call. It links neither the driver nor libtorch, so
// it serves every version of both. python/src/warpsmith/execution/cuda.py encodes its arguments.
#include <cuda.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace warpsmith {

// Every member of these records has 64 bits.
struct EncodedArgument {
  uint64_t is_buffer;
  uint64_t value;  // It is an index into the buffers, or else the argument's bits.
};

struct EncodedLaunch {
  CUfunction function;
  std::array<uint64_t, 3> grid, block, cluster;
  uint64_t shared_bytes;
  uint64_t argument_count;
};

struct EncodedPlan {
  decltype(&cuLaunchKernelEx) launch;
  decltype(&cuCtxGetCurrent) get_context;
  decltype(&cuCtxSetCurrent) set_context;
  CUcontext context;
  const EncodedLaunch* launches;
  uint64_t launch_count;
  EncodedArgument* arguments;  // The launches' arguments follow each other.
  uint64_t argument_count;
  uint64_t buffer_count;
};

namespace {

unsigned Narrow(uint64_t word) { return static_cast<unsigned>(word); }

CUresult Enqueue(const EncodedPlan& plan, const EncodedLaunch& launch, void** arguments,
                 CUstream stream) {
  CUlaunchAttribute cluster{.id = CU_LAUNCH_ATTRIBUTE_CLUSTER_DIMENSION};
  cluster.value.clusterDim = {Narrow(launch.cluster[0]), Narrow(launch.cluster[1]),
                              Narrow(launch.cluster[2])};
  const bool has_cluster = launch.cluster != std::array<uint64_t, 3>{1, 1, 1};
  const CUlaunchConfig config{.gridDimX = Narrow(launch.grid[0]),
                              .gridDimY = Narrow(launch.grid[1]),
                              .gridDimZ = Narrow(launch.grid[2]),
                              .blockDimX = Narrow(launch.block[0]),
                              .blockDimY = Narrow(launch.block[1]),
                              .blockDimZ = Narrow(launch.block[2]),
                              .sharedMemBytes = Narrow(launch.shared_bytes),
                              .hStream = stream,
                              .attrs = has_cluster ? &cluster : nullptr,
                              .numAttrs = has_cluster ? 1U : 0U};
  return plan.launch(&config, launch.function, arguments, nullptr);
}

}  // namespace

// Returns the driver's first error. Threads may share a plan.
extern "C" [[gnu::visibility("default")]] CUresult WarpsmithLaunchPlan(const EncodedPlan* plan,
                                                                       uint64_t* addresses,
                                                                       CUstream stream) {
  // Only the runtime API gives a new thread PyTorch's context by itself.
  CUcontext current = nullptr;
  CUresult result = plan->get_context(&current);
  if (result == CUDA_SUCCESS && current == nullptr) result = plan->set_context(plan->context);

  const std::span buffers(addresses, plan->buffer_count);
  thread_local std::vector<void*> pointers;
  pointers.clear();
  for (EncodedArgument& argument : std::span(plan->arguments, plan->argument_count))
    pointers.push_back(argument.is_buffer != 0 ? &buffers[argument.value] : &argument.value);
  std::span<void*> rest = pointers;
  for (const EncodedLaunch& launch : std::span(plan->launches, plan->launch_count)) {
    if (result == CUDA_SUCCESS) result = Enqueue(*plan, launch, rest.data(), stream);
    rest = rest.subspan(launch.argument_count);
  }
  return result;
}

}  // namespace warpsmith
