// Lowers the operations that have no tensor operand: inputs, fills and ranges.
#include "common/model/tensors/dtype.h"
#include "generator/aten/call.h"
#include "generator/fusion/operations.h"

namespace warpsmith::aten {
namespace {

// A strided input is a view of the flat buffer that spans its elements.
Nodes LowerInput(Call& call) {
  const Shape& shape = call.shape();
  if (call["strides"].is_none())
    return {call.graph().Input(call["name"].text, call.dtype(), shape)};
  const std::vector<Index> strides = call.PerAxis("strides", shape.size());
  Index offset;
  Index span = 1;
  for (size_t i = 0; i < strides.size(); ++i) {
    offset = offset + fusion::Axis(shape, i) * strides[i];
    span = span + (shape[i] - 1) * strides[i];
  }
  const NodeId buffer = call.graph().Input(call["name"].text, call.dtype(), {Max(span, 0)});
  return {call.graph().View(buffer, shape, {offset})};
}

Nodes LowerFill(Call& call) {
  const Argument& value = call[call.operation() == "scalar_tensor" ? "s" : "fill_value"];
  return {call.Rounded(value, call.dtype(), call.shape())};
}

// A reference overwrites what it takes from an empty tensor, so any value is right.
Nodes LowerEmpty(Call& call) { return {call.graph().Constant(0, call.dtype(), call.shape())}; }

Nodes LowerRange(Call& call) {
  const Shape& shape = call.shape();
  const auto given = [&](const char* name, int64_t otherwise) {
    return call[name].is_none() ? Argument{.kind = Argument::Kind::kInteger, .integer = otherwise}
                                : call[name];
  };
  const Argument start = given("start", 0);
  const Argument step = given("step", 1);
  const Index position = fusion::Axis(shape, 0);
  if (start.kind == Argument::Kind::kInteger && step.kind == Argument::Kind::kInteger)
    return {call.Integer(start.integer + position * step.integer, call.dtype(), shape)};
  const Dtype dtype =
      IsFloating(call.dtype()) ? fusion::ComputeType(call.dtype()) : Dtype::kFloat32;
  const NodeId distance =
      call.Apply("mul", {call.Integer(position, dtype, shape), call.Operand(step, dtype, shape)});
  return {call.Apply("add", {call.Operand(start, dtype, shape), distance})};
}

}  // namespace

Lowerings SourceLowerings() {
  return {{"input", LowerInput},        {"full", LowerFill},          {"full_like", LowerFill},
          {"scalar_tensor", LowerFill}, {"empty", LowerEmpty},        {"empty_like", LowerEmpty},
          {"arange", LowerRange},       {"empty_strided", LowerEmpty}};
}

}  // namespace warpsmith::aten
