// Limits of candidates and their plans, and what follows from a plan's parts.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/model/tensors/dtype.h"
#include "schema/plan.h"

namespace warpsmith {

// Limits of the contract; a plan beyond them is rejected.
constexpr size_t kMaxCandidateBytes = 256 * 1024;
constexpr size_t kMaxPlanBytes = 64 * 1024;
constexpr size_t kMaxPlanDepth = 8;
constexpr size_t kMaxLaunches = 128;
constexpr size_t kMaxArguments = 64;
// A recorded plan may have more steps than a written one, because host code can loop. The first
// call of a bidirectional RNN with 6 layers of 512 time steps has 49,000, if it warms up three
// times and then replays a CUDA graph.
constexpr size_t kMaxRecordedSteps = 65536;
constexpr size_t kMaxParameterBytes = 4096;  // This limits all parameters of a launch together.

size_t SizeOf(ParameterType type);  // bytes; 0 where it cannot be handed over

// Returns whether the Python recorder runs the candidate's host code.
constexpr bool IsPythonForm(CandidateForm form) {
  return form == CandidateForm::kModelNew || form == CandidateForm::kPythonFunction;
}

// Of a convolution; 0: the routine is none.
constexpr size_t SpatialDimensions(LibraryOp op) {
  return op < LibraryOp::kConv1d || op > LibraryOp::kConvTranspose3d
             ? 0
             : (static_cast<size_t>(op) - static_cast<size_t>(LibraryOp::kConv1d)) % 3 + 1;
}
constexpr bool IsTransposed(LibraryOp op) {
  return op >= LibraryOp::kConvTranspose1d && op <= LibraryOp::kConvTranspose3d;
}

// Returns whether PyTorch executes the step: a library routine, or an operator of a ModelNew.
inline bool IsLibraryStep(const ResolvedLaunch& step) {
  return step.op != LibraryOp::kNone || step.kind == StepKind::kOperatorCall;
}
// Returns whether the step launches one of the candidate's kernels.
inline bool IsKernelLaunch(const ResolvedLaunch& step) {
  return step.op == LibraryOp::kNone && step.kind == StepKind::kLaunch;
}
// The steps of a plan that are the library's.
inline size_t LibrarySteps(const ResolvedPlan& plan) {
  size_t steps = 0;
  for (const ResolvedLaunch& launch : plan.launches) steps += IsLibraryStep(launch);
  return steps;
}

// Returns the number of setup steps with which the plan begins.
inline size_t SetupSteps(const ResolvedPlan& plan) {
  size_t steps = 0;
  while (steps < plan.launches.size() && plan.launches[steps].setup) ++steps;
  return steps;
}
// Returns whether the step launches one of the candidate's kernels in every call.
inline bool IsTimedLaunch(const ResolvedLaunch& step) {
  return IsKernelLaunch(step) && !step.setup;
}

// An absent input has no elements.
inline int64_t ElementsOf(const BufferSpec& buffer) {
  int64_t n = buffer.absent ? 0 : 1;
  for (int64_t size : buffer.shape) n *= size;
  return n;
}
// Returns the bytes of the elements alone, which is what a kernel must read or write.
inline uint64_t DataBytesOf(const BufferSpec& buffer) {
  return static_cast<uint64_t>(ElementsOf(buffer)) * SizeOf(buffer.dtype);
}
// Returns the bytes from the first element to the end of the last, including a strided input's
// gaps.
inline uint64_t BytesOf(const BufferSpec& buffer) {
  if (buffer.strides.empty() || ElementsOf(buffer) == 0) return DataBytesOf(buffer);
  uint64_t span = 1;
  for (size_t d = 0; d < buffer.shape.size() && d < buffer.strides.size(); ++d)
    span += static_cast<uint64_t>(buffer.shape[d] - 1) * static_cast<uint64_t>(buffer.strides[d]);
  return span * SizeOf(buffer.dtype);
}

}  // namespace warpsmith
