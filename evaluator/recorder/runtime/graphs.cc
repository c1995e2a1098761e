// CUDA graphs from stream capture. All streams run in program order, so a capture takes them all.
// A handle is the number of its graph in warpsmith_recorder.h.
#include <bit>
#include <cstdint>

#include "evaluator/recorder/runtime/recorded_case.h"
#include "evaluator/recorder/standin/cuda_runtime_api.h"

namespace {

bool IsCapturing() {
  const uint32_t graph = warpsmith_capture(0);
  warpsmith_capture(graph);
  return graph != 0;
}

}  // namespace

using warpsmith::recorder::SetError;

cudaError_t cudaStreamBeginCapture(cudaStream_t /*stream*/, cudaStreamCaptureMode /*mode*/) {
  if (IsCapturing()) return SetError(cudaErrorInvalidValue, "a capture has begun already");
  warpsmith_capture(warpsmith_new_graph());
  return cudaSuccess;
}

cudaError_t cudaStreamEndCapture(cudaStream_t /*stream*/, cudaGraph_t* graph) {
  *graph = std::bit_cast<cudaGraph_t>(uintptr_t{warpsmith_capture(0)});
  return *graph != nullptr ? cudaSuccess : SetError(cudaErrorInvalidValue, "no capture has begun");
}

cudaError_t cudaStreamIsCapturing(cudaStream_t /*stream*/, cudaStreamCaptureStatus* status) {
  *status = IsCapturing() ? cudaStreamCaptureStatusActive : cudaStreamCaptureStatusNone;
  return cudaSuccess;
}

cudaError_t cudaGraphLaunch(cudaGraphExec_t graph, cudaStream_t /*stream*/) {
  warpsmith_replay(static_cast<uint32_t>(std::bit_cast<uintptr_t>(graph)));
  return cudaSuccess;
}
