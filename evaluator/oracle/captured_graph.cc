#include "evaluator/oracle/captured_graph.h"

#include <ATen/cuda/CUDAGraph.h>
#include <c10/core/InferenceMode.h>
#include <c10/cuda/CUDACachingAllocator.h>
#include <c10/cuda/CUDAGuard.h>
#include <c10/cuda/CUDAStream.h>

#include <memory>

namespace warpsmith {
namespace {

class Graph : public CapturedGraph {
 public:
  Graph(int device_index, const std::function<void()>& run) {
    const auto device = static_cast<c10::DeviceIndex>(device_index);
    c10::cuda::getDefaultCUDAStream(device).synchronize();
    const auto own = c10::cuda::getStreamFromPool(/*isHighPriority=*/false, device);
    const c10::cuda::CUDAStreamGuard guard(own);
    run();
    own.synchronize();
    const auto memory = at::cuda::graph_pool_handle();
    graph_.capture_begin(memory);
    run();
    try {
      graph_.capture_end();
    } catch (const std::exception&) {
      LeavePool(device, memory);
      throw;
    }
  }

  ~Graph() override {
    graph_.reset();
    GiveBack();
  }

  bool Replay(std::string& why) override {
    try {
      graph_.replay();
      return true;
    } catch (const std::exception& exception) {
      why = exception.what();
      return false;
    }
  }

 private:
  // Where a capture was broken off before its allocator heard of the end.
  static void LeavePool(c10::DeviceIndex device, c10::MempoolId_t memory) {
    try {
      c10::cuda::CUDACachingAllocator::endAllocateToPool(device, memory);
      c10::cuda::CUDACachingAllocator::releasePool(device, memory);
    } catch (const std::exception&) {  // it had heard
    }
    GiveBack();
  }

  // What was allocated in a capture serves no other, and libtorch returns it only when it finds no
  // memory itself: the oracle's buffers, which are not libtorch's, would find the device full after
  // some confirmations.
  static void GiveBack() {
    try {
      c10::cuda::CUDACachingAllocator::emptyCache();
    } catch (const std::exception&) {  // a device that is lost is noticed by who uses it next
    }
  }

  at::cuda::CUDAGraph graph_;
};

}  // namespace
}  // namespace warpsmith

extern "C" __attribute__((visibility("default"))) warpsmith::CapturedGraph* warpsmith_capture_graph(
    int device_index, const std::function<void()>& run, std::string& why) {
  c10::InferenceMode inference;
  try {
    return std::make_unique<warpsmith::Graph>(device_index, run).release();
  } catch (const c10::Error& error) {
    why = error.what_without_backtrace();
  } catch (const std::exception& exception) {
    why = exception.what();
  }
  return nullptr;
}
