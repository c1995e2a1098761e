#include "evaluator/recorder/core/recorded_operator.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/base/parse.h"
#include "common/model/tensors/precision.h"
#include "common/suite/aten_operators.h"

namespace warpsmith {
namespace {

// This shape stands for None in a list of optional tensors.
bool IsAbsentTensor(const RecordedTensor& tensor) {
  return tensor.shape.size() == 1 && tensor.shape[0] == -1;
}

Result<OperatorArgument> ResolveOperand(const RecordedOperand& operand, const AddressMap& addresses,
                                        std::span<const BufferSpec> buffers) {
  OperatorArgument argument{
      .kind = operand.kind, .integers = operand.integers, .text = operand.text};
  for (const std::string& text : operand.reals) {
    const auto real = ParseWhole<double>(text);
    if (!real) return Fail(ErrorCode::kInvalidInput, "an operand is not a number");
    argument.reals.push_back(*real);
  }
  for (const RecordedTensor& tensor : operand.tensors) {
    BufferView view{.buffer = -1};
    if (operand.kind != OperatorArgumentKind::kTensors || !IsAbsentTensor(tensor)) {
      ASSIGN_OR_RETURN(view, ResolveTensor(tensor, addresses, buffers));
    }
    argument.tensors.push_back(std::move(view));
  }
  return argument;
}

// TF32 keeps 10 bits of each operand, as float16 does, and both get this tolerance by default.
constexpr double kReducedMathRtol = 1e-2;

bool ToleratesReducedMath(const OutputSpec& output) {
  return output.compare == CompareKind::kValue && output.rtol >= kReducedMathRtol;
}

// Returns the name of a step's reduced precision, or nothing if the baseline may use it too.
std::optional<std::string_view> ReducedMathOf(const RecordedStep& step, Precision precision) {
  if (!step.math) return std::nullopt;
  if (step.math->half_accumulation) return "float16 accumulation";
  const bool shared = precision == Precision::kTf32 ||
                      (precision == Precision::kPytorch && step.operator_name.starts_with("conv"));
  if (step.math->tf32 == Tf32Request::kAllowed && !shared) return "TF32";
  return std::nullopt;
}

}  // namespace

Result<BufferView> ResolveTensor(const RecordedTensor& tensor, const AddressMap& addresses,
                                 std::span<const BufferSpec> buffers) {
  BufferView view{.buffer = static_cast<int32_t>(buffers.size() - 1),
                  .dtype = tensor.dtype,
                  .shape = tensor.shape,
                  .strides = tensor.strides};
  uint64_t bytes_left = 0;
  if (std::ranges::count(tensor.shape, 0) == 0) {
    const auto start = addresses.Require(tensor.address);
    if (!start) return Fail(ErrorCode::kInvalidInput, "a tensor " + start.error().message);
    view.buffer = start->buffer;
    view.offset = start->offset;
    bytes_left = start->bytes_left;
  }
  if (!IsWellFormed(view))
    return Fail(ErrorCode::kInvalidInput, "a tensor has an invalid shape, stride or offset");
  if (SpanBytesOf(view) > bytes_left)
    return Fail(ErrorCode::kInvalidInput, "a tensor reaches beyond the end of " +
                                              buffers[static_cast<size_t>(view.buffer)].name);
  return view;
}

Result<OperatorCall> ResolveOperator(const RecordedStep& step, const AddressMap& addresses,
                                     std::span<const BufferSpec> buffers) {
  OperatorCall call{
      .name = step.operator_name, .library = step.library, .math = step.math.value_or(MathMode{})};
  for (const RecordedOperand& operand : step.operands) {
    ASSIGN_OR_RETURN(OperatorArgument argument, ResolveOperand(operand, addresses, buffers));
    call.arguments.push_back(std::move(argument));
  }
  for (const RecordedTensor& tensor : step.results) {
    ASSIGN_OR_RETURN(BufferView view, ResolveTensor(tensor, addresses, buffers));
    call.results.push_back(std::move(view));
  }
  RETURN_IF_ERROR(CheckOperatorCall(call));
  return call;
}

std::optional<Outcome> MathLimitOf(const Task& task, DeviceKind device,
                                   const Recording& recording) {
  if (device != DeviceKind::kHost || std::ranges::all_of(task.outputs, ToleratesReducedMath))
    return std::nullopt;
  std::vector lists = {&recording.steps};
  for (const RecordedCall& call : recording.later_calls) lists.push_back(&call.steps);
  for (const std::vector<RecordedStep>* steps : lists)
    for (const RecordedStep& step : *steps)
      if (const auto math = ReducedMathOf(step, CandidatePrecision(task)))
        return Rejected{
            fmt::format("{}a library call asks for {}, which the host device lacks and which may "
                        "miss this task's tolerance; ask for full precision, or evaluate on a GPU",
                        step.line > 0 ? fmt::format("line {}: ", step.line) : "", *math),
            RejectionKind::kNeedsGpu};
  return std::nullopt;
}

}  // namespace warpsmith
