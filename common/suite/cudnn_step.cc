#include "common/suite/cudnn_step.h"

#include <algorithm>
#include <array>
#include <climits>
#include <numeric>
#include <string>
#include <vector>

namespace warpsmith {
namespace {

constexpr int64_t kCudnnAlgorithms = 8;

bool HasCudnnKinds(const OperatorCall& call) {
  using enum OperatorArgumentKind;
  // The entries `kNone` are optional tensors.
  constexpr std::array kKinds = {kTensor,  kTensor,   kNone,    kIntegers, kIntegers, kIntegers,
                                 kBoolean, kIntegers, kInteger, kNone,     kReal,     kReal,
                                 kBoolean, kBoolean,  kBoolean, kInteger};
  const auto fits = [](const OperatorArgument& given, OperatorArgumentKind kind) {
    if (given.kind == kTensor)
      return (kind == kTensor || kind == kNone) && given.tensors.size() == 1;
    if (given.kind != kind) return false;
    if (kind == kReal) return given.reals.size() == 1;
    return kind == kNone || kind == kIntegers || given.integers.size() == 1;
  };
  return call.results.size() == 1 && std::ranges::equal(call.arguments, kKinds, fits);
}

// cuDNN takes its settings as `int`.
bool AreCudnnNumbers(const std::vector<int64_t>& numbers, size_t count, int64_t least) {
  return numbers.size() == count &&
         std::ranges::all_of(numbers, [&](int64_t one) { return one >= least && one <= INT_MAX; });
}

// A transposed convolution is the backward pass of one from its result to its input.
bool HasCudnnShapes(const CudnnStep& step) {
  const BufferView& result = step.result;
  const std::vector<int64_t>& image = (step.transposed ? result : step.input).shape;
  const std::vector<int64_t>& features = (step.transposed ? step.input : result).shape;
  const std::vector<int64_t>& filter = step.weight.shape;
  const Convolution& by = step.by;
  const size_t rank = image.size(), spatial = rank - 2;
  if ((rank != 4 && rank != 5) || !AreCudnnNumbers(image, rank, 1) ||
      !AreCudnnNumbers(features, rank, 1) || !AreCudnnNumbers(filter, rank, 1) ||
      !AreCudnnNumbers(by.stride, spatial, 1) || !AreCudnnNumbers(by.padding, spatial, 0) ||
      !AreCudnnNumbers(by.dilation, spatial, 1) ||
      !AreCudnnNumbers(by.output_padding, spatial, 0) || !AreCudnnNumbers({by.groups}, 1, 1))
    return false;
  for (size_t d = 0; d < spatial; ++d) {
    const int64_t room =
        image[d + 2] + (2 * by.padding[d]) - ((filter[d + 2] - 1) * by.dilation[d]) - 1;
    if (room < 0 || features[d + 2] != (room / by.stride[d]) + 1) return false;
  }
  return image[0] == features[0] && image[1] == filter[1] * by.groups && features[1] == filter[0] &&
         filter[0] % by.groups == 0 && (!step.z || step.z->shape == result.shape) &&
         (!step.bias || step.bias->shape == std::vector{result.shape[1]});
}

}  // namespace

bool IsPackedForCudnn(const BufferView& view, bool channels_last) {
  std::vector<size_t> order(view.shape.size());
  std::iota(order.begin(), order.end(), 0);
  if (channels_last) std::rotate(order.begin() + 1, order.begin() + 2, order.end());
  int64_t stride = 1;
  for (auto d = order.rbegin(); d != order.rend(); ++d) {
    if (view.shape[*d] != 1 && view.strides[*d] != stride) return false;
    stride *= view.shape[*d];
  }
  return true;
}

Result<CudnnStep> ReadCudnnStep(const OperatorCall& call) {
  const auto invalid = [](const std::string& why) {
    return Fail(ErrorCode::kInvalidInput, "cuDNN's convolution: " + why);
  };
  if (!HasCudnnKinds(call)) return invalid("the number or the kinds of its operands are wrong");
  auto operand = call.arguments.begin();
  const auto tensor = [&] {
    const OperatorArgument& given = *operand++;
    return given.kind == OperatorArgumentKind::kNone ? std::nullopt
                                                     : std::optional(given.tensors[0]);
  };
  CudnnStep step;
  step.input = (operand++)->tensors[0];
  step.weight = (operand++)->tensors[0];
  step.bias = tensor();
  for (auto* list : {&step.by.stride, &step.by.padding, &step.by.dilation})
    *list = (operand++)->integers;
  step.transposed = (operand++)->integers[0] != 0;
  step.by.output_padding = (operand++)->integers;
  step.by.groups = (operand++)->integers[0];
  step.z = tensor();
  for (double* factor : {&step.alpha, &step.beta}) *factor = (operand++)->reals[0];
  for (bool* flag : {&step.relu, &step.flips, &step.channels_last})
    *flag = (operand++)->integers[0] != 0;
  step.algorithm = operand->integers[0];
  step.result = call.results[0];

  if (!HasCudnnShapes(step)) return invalid("the sizes of its tensors do not match");
  if (!IsPackedForCudnn(step.weight, step.channels_last) ||
      (step.bias && step.bias->shape[0] > 1 && step.bias->strides[0] != 1))
    return invalid("its filter and its bias must be packed");
  for (const OperatorArgument& argument : call.arguments)
    if (!argument.tensors.empty() && argument.tensors[0].dtype != step.result.dtype)
      return invalid("its tensors must have one dtype");
  if (step.z.has_value() != (step.beta != 0) || (step.relu && !step.bias) ||
      (step.transposed && step.bias) || step.algorithm < -1 || step.algorithm >= kCudnnAlgorithms)
    return invalid("cuDNN has no call with these settings");
  return step;
}

}  // namespace warpsmith
