// Turns the Triton launches of an untrusted recording into ordinary launches of compiled kernels,
// as Triton's own launcher does. Pure.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <variant>

#include "common/base/result.h"
#include "schema/outcome.h"
#include "schema/plan.h"
#include "schema/recording.h"

namespace warpsmith {

// This counts the specializations of one case. Later configurations of tunings may add as many.
constexpr size_t kMaxTritonKernels = 64;
constexpr size_t kMaxTritonIrBytes = 4 << 20;

// A kernel that was built is a candidate with one kernel, which has a TritonLayout, and one module.
using BuiltTritonKernel = std::variant<std::shared_ptr<const CompiledCandidate>, Outcome>;

// Checks the limits and indices that a compiler and LinkTritonKernels rely on.
[[nodiscard]] Status CheckTritonKernels(const Recording& recording);

// Returns the description of a kernel's parameters. On a GPU, Triton appends two scratch pointers.
[[nodiscard]] KernelInfo DescribeTritonKernel(const TritonKernel& kernel, DeviceKind device);

// Rewrites `recording`, whose kernels were built into `built`, and returns the case's code: the
// kernels and variables of `candidate` without its binaries, followed by the Triton kernels.
//
// A configuration of an autotuner is skipped if it exceeds a limit or if ptxas fails on it.
// Any other failure of a launched kernel is returned with the line of its launch.
[[nodiscard]] std::variant<CompiledCandidate, Outcome> LinkTritonKernels(
    Recording& recording, const RecordRequest& request, const CompiledCandidate& candidate,
    std::span<const BuiltTritonKernel> built);

}  // namespace warpsmith
