#include "generator/aten/call.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "common/base/check.h"
#include "common/model/tensors/dtype.h"
#include "generator/fusion/operations.h"

namespace warpsmith::aten {

std::optional<double> Argument::constant() const {
  if (kind == Kind::kReal) return real;
  if (kind == Kind::kInteger && integer.constant()) return static_cast<double>(*integer.constant());
  return std::nullopt;
}

const TensorType& Call::FirstResult() const {
  return **std::ranges::find_if(node_.results, [](const auto& type) { return type.has_value(); });
}

bool Call::Uses(size_t result) const {
  return result < node_.results.size() && node_.results[result].has_value();
}

const Argument& Call::operator[](std::string_view name) const {
  const auto found =
      std::ranges::find_if(node_.arguments, [&](const auto& named) { return named.first == name; });
  return At(static_cast<size_t>(found - node_.arguments.begin()));
}

const Argument& Call::At(size_t position) const {
  static const Argument kNone;
  return position < node_.arguments.size() ? node_.arguments[position].second : kNone;
}

NodeId Call::Tensor(const Argument& argument) const {
  CHECK(argument.kind == Argument::Kind::kTensor, "PyTorch's schema has a tensor here");
  return state_.tensors[argument.tensor];
}

size_t Call::AxisOf(const Argument& argument, size_t rank) {
  const int64_t axis = argument.integer.constant().value_or(0);
  return static_cast<size_t>(axis < 0 && rank > 0 ? axis + static_cast<int64_t>(rank)
                                                  : std::max<int64_t>(axis, 0));
}

int64_t Call::Constant(const Argument& argument) {
  if (!argument.integer.constant()) Refuse("with an argument that depends on a dimension");
  return argument.integer.constant().value_or(1);
}

std::vector<Index> Call::PerAxis(std::string_view name, size_t count) const {
  const std::vector<Argument>& items = (*this)[name].items;
  std::vector<Index> values;
  for (size_t i = 0; i < count && !items.empty(); ++i)
    values.push_back(items[std::min(i, items.size() - 1)].integer);
  return values;
}

NodeId Call::Operand(const Argument& argument, Dtype dtype, const Shape& shape) {
  switch (argument.kind) {
    case Argument::Kind::kTensor: return Convert(Expand(Tensor(argument), shape), dtype);
    case Argument::Kind::kInteger: return Integer(argument.integer, dtype, shape);
    default: {
      const Dtype real = IsFloating(dtype) ? fusion::ComputeType(dtype) : Dtype::kFloat64;
      return Convert(Real(argument, real, shape), dtype);
    }
  }
}

NodeId Call::Rounded(const Argument& argument, Dtype dtype, const Shape& shape) {
  bool exact = fusion::ComputeType(dtype) == dtype;
  if (argument.kind == Argument::Kind::kTensor) {
    const Dtype from = DtypeOf(Tensor(argument));
    exact = exact || from == dtype || SizeOf(from) < SizeOf(dtype);
  }
  if (exact) return Operand(argument, dtype, shape);
  const NodeId wide = Operand(argument, Dtype::kFloat32, shape);
  if (graph()[wide].kind == fusion::Node::Kind::kConstant)
    return graph().Constant(fusion::RoundTo(graph()[wide].value, dtype), dtype, shape);
  return graph().Cast(Apply(fusion::RoundingOperation(dtype), {wide}), dtype);
}

NodeId Call::Real(const Argument& argument, Dtype dtype, const Shape& shape) {
  if (argument.kind == Argument::Kind::kScalar) {
    const auto& scalars = state_.task.scalars;
    const auto scalar = std::ranges::find(scalars, argument.text, &ScalarSpec::name);
    if (scalar != scalars.end())
      return Convert(graph().Scalar(scalar->name, scalar->dtype, shape), dtype);
  } else if (argument.kind == Argument::Kind::kFunction) {
    Nodes operands;
    for (const Argument& item : argument.items) operands.push_back(Operand(item, dtype, shape));
    return argument.text == "cast" ? operands[0] : Apply(argument.text, operands);
  }
  if (argument.kind != Argument::Kind::kReal) Refuse("with an operand that is no number");
  return graph().Constant(argument.real, dtype, shape);
}

NodeId Call::Integer(const Index& value, Dtype dtype, const Shape& shape) {
  constexpr int64_t kExact = int64_t{1} << 53;
  const auto constant = value.constant();
  if (constant && IsFloating(dtype))
    return graph().Constant(static_cast<double>(*constant), dtype, shape);
  if (constant && -kExact <= *constant && *constant <= kExact)
    return graph().Constant(fusion::RoundTo(static_cast<double>(*constant), dtype), dtype, shape);
  return graph().Cast(graph().IndexValue(value, shape), dtype);
}

NodeId Call::Like(NodeId node, double value) {
  return graph().Constant(value, DtypeOf(node), ShapeOf(node));
}

NodeId Call::Convert(NodeId node, Dtype dtype) {
  if (graph()[node].kind == fusion::Node::Kind::kConstant && IsFloating(DtypeOf(node)) &&
      IsFloating(dtype))
    return graph().Constant(graph()[node].value, dtype, ShapeOf(node));
  return graph().Cast(node, dtype);
}

NodeId Call::Expand(NodeId node, const Shape& shape) {
  const Shape from = ShapeOf(node);
  CHECK(from.size() <= shape.size(), "a broadcast does not drop axes");
  std::vector<Index> indices;
  for (size_t i = 0; i < from.size(); ++i) {
    const size_t axis = shape.size() - from.size() + i;
    if (from[i] == 1 || AlwaysEqual(from[i], shape[axis])) {
      indices.push_back(from[i] == 1 ? 0 : fusion::Axis(shape, axis));
      continue;
    }
    if (!AlwaysEqual((from[i] - 1) * (from[i] - shape[axis]), 0))
      Refuse("with sizes that broadcast differently between the cases");
    indices.push_back(Min(fusion::Axis(shape, axis), from[i] - 1));
  }
  return graph().View(node, shape, indices);
}

NodeId Call::Apply(const std::string& operation, const Nodes& operands) {
  return graph().Pointwise(operation, operands);
}

NodeId Call::Reduce(const std::string& operation, NodeId node, const std::vector<size_t>& axes) {
  if (!axes.empty()) return graph().Reduce(operation, node, axes);
  return operation.starts_with("arg") ? Integer(0, Dtype::kInt64, ShapeOf(node)) : node;
}

bool Call::AlwaysEqual(const Index& a, const Index& b) const {
  return a == b || std::ranges::all_of(state_.cases, [&](const Dims& dims) {
           return a.Evaluate(dims) == b.Evaluate(dims);
         });
}

Nodes Call::Refuse(std::string condition) {
  if (refusal_.empty()) refusal_ = std::move(condition);
  return {};
}

}  // namespace warpsmith::aten
