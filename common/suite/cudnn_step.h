// The step of one convolution call of cuDNN, which has no ATen operator of its own. It computes
// y = activation(alpha * convolution(input, weight) + beta * z + bias). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/base/result.h"
#include "schema/plan.h"

namespace warpsmith {

constexpr std::string_view kCudnnConvolution = "convolution.cudnn";

// The step's first nine operands are those of aten::convolution. The members from `z` to
// `algorithm` follow.
struct CudnnStep {
  BufferView input, weight;
  std::optional<BufferView> bias;  // With a bias, the call is the fused one.
  Convolution by;
  bool transposed = false;
  std::optional<BufferView> z;  // It is present unless beta is 0.
  double alpha = 1, beta = 0;
  bool relu = false;
  bool flips = false;          // The mode is CUDNN_CONVOLUTION, and not a cross-correlation.
  bool channels_last = false;  // This is the filter's format.
  int64_t algorithm = -1;      // This is cuDNN's number, or -1 for the choice of its heuristic.
  BufferView result;
};

// Returns whether a view of at least two dimensions is packed in the format NCHW, or else NHWC.
[[nodiscard]] bool IsPackedForCudnn(const BufferView& view, bool channels_last);

// Fails unless the operands have their kinds, and the result has the shape that follows from them.
// The views must be well formed.
[[nodiscard]] Result<CudnnStep> ReadCudnnStep(const OperatorCall& call);

}  // namespace warpsmith
