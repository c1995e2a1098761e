// Lowers reductions, scans and top-k.
#include <algorithm>

#include "generator/aten/call.h"
#include "generator/fusion/operations.h"

namespace warpsmith::aten {
namespace {

// The axes that a call reduces. An absent or empty `dim` selects all axes.
class Reduction {
 public:
  explicit Reduction(Call& call) : call_(call), source_(call.ShapeOf(call.Tensor("self"))) {
    const Argument& dim = call["dim"];
    for (size_t axis = 0; axis < source_.size(); ++axis) {
      const auto is_named = [&](const Argument& item) {
        return Call::AxisOf(item, source_.size()) == axis;
      };
      const bool reduced = dim.kind == Argument::Kind::kInteger
                               ? is_named(dim)
                               : dim.items.empty() || std::ranges::any_of(dim.items, is_named);
      (reduced ? reduced_ : kept_).push_back(axis);
    }
  }

  [[nodiscard]] NodeId Operand(Dtype dtype) const {
    return call_.Convert(call_.Tensor("self"), dtype);
  }

  [[nodiscard]] NodeId Apply(const std::string& operation, NodeId operand) const {
    return call_.Reduce(operation, operand, reduced_);
  }

  // Returns the number of elements in each reduction, as a node like `reduced`.
  [[nodiscard]] NodeId Count(NodeId reduced) const {
    Index count = 1;
    for (const size_t axis : reduced_) count = count * source_[axis];
    return call_.Integer(count, call_.DtypeOf(reduced), call_.ShapeOf(reduced));
  }

  [[nodiscard]] NodeId Mean(NodeId operand) const {
    const NodeId sum = Apply("sum", operand);
    return call_.Apply("div", {sum, Count(sum)});
  }

  [[nodiscard]] NodeId BroadcastToOperand(NodeId reduced) const {
    return Restore(reduced, source_);
  }

  [[nodiscard]] NodeId AsResult(NodeId reduced) const {
    return call_.Flag("keepdim") ? Restore(reduced, call_.shape()) : reduced;
  }

 private:
  [[nodiscard]] NodeId Restore(NodeId reduced, const Shape& shape) const {
    std::vector<Index> indices;
    for (const size_t axis : kept_) indices.push_back(fusion::Axis(shape, axis));
    return call_.graph().View(reduced, shape, indices);
  }

  Call& call_;
  Shape source_;
  std::vector<size_t> reduced_, kept_;
};

// Kernels do not reduce bools, and they accumulate narrow floating-point numbers in float32.
Dtype AccumulatorType(Dtype dtype) {
  return dtype == Dtype::kBool ? Dtype::kInt32 : fusion::ComputeType(dtype);
}

NodeId OrderedOperand(Call& call) {
  const NodeId operand = call.Tensor("self");
  return call.DtypeOf(operand) == Dtype::kBool ? call.Convert(operand, Dtype::kInt32) : operand;
}

Nodes LowerAccumulation(Call& call) {
  const Reduction reduction(call);
  const NodeId x = reduction.Operand(AccumulatorType(call.dtype()));
  return {reduction.AsResult(call.operation() == "mean" ? reduction.Mean(x)
                                                        : reduction.Apply(call.operation(), x))};
}

// The variance takes two passes, because a sum of squares cancels for inputs far from zero.
Nodes LowerVariance(Call& call) {
  const Reduction reduction(call);
  const Dtype dtype = AccumulatorType(call.dtype());
  const NodeId x = reduction.Operand(dtype);
  const NodeId mean = reduction.Mean(x);
  const NodeId deviation = call.Apply("sub", {x, reduction.BroadcastToOperand(mean)});
  const NodeId squares = reduction.Apply("sum", call.Apply("mul", {deviation, deviation}));
  NodeId count = reduction.Count(squares);
  if (const Argument& given = call["correction"]; given.constant() != 0.0) {
    const NodeId correction =
        given.is_none() ? call.Like(count, 1) : call.Operand(given, dtype, call.ShapeOf(count));
    count = call.Apply("max", {call.Apply("sub", {count, correction}), call.Like(count, 0)});
  }
  return {reduction.AsResult(call.Apply("div", {squares, count})), reduction.AsResult(mean)};
}

// Returns the values and, for `max.dim` and `min.dim`, their positions.
Nodes LowerExtreme(Call& call) {
  const Reduction reduction(call);
  const std::string name = call.operation().ends_with("max") ? "max" : "min";
  const NodeId x = OrderedOperand(call);
  return {reduction.AsResult(reduction.Apply(name, x)),
          reduction.AsResult(reduction.Apply("arg" + name, x))};
}

Nodes LowerPosition(Call& call) { return {LowerExtreme(call)[1]}; }

Nodes LowerTruth(Call& call) {
  if (call["dim"].kind == Argument::Kind::kList && call["dim"].items.empty())
    return call.Refuse("with an empty list of axes");
  const Reduction reduction(call);
  const bool any = call.operation() == "any";
  const NodeId truth = reduction.Operand(Dtype::kBool);
  const NodeId deciding = call.Convert(any ? truth : call.Apply("not", {truth}), Dtype::kInt32);
  const NodeId found = reduction.Apply("max", deciding);
  return {reduction.AsResult(call.Apply(any ? "gt" : "le", {found, call.Like(found, 0)}))};
}

Nodes LowerScan(Call& call) {
  if (call.Uses(1)) return call.Refuse("with its indices");
  const NodeId x = call.Convert(call.Tensor("self"), AccumulatorType(call.dtype()));
  if (call.shape().empty()) return {x};
  const size_t axis = Call::AxisOf(call["dim"], call.shape().size());
  return {call.graph().Scan(call.operation().substr(std::string_view("cum").size()), x, axis)};
}

Nodes LowerTopK(Call& call) {
  if (call.shape().empty()) return call.Refuse("for a tensor without axes");
  const NodeId x = OrderedOperand(call);
  const size_t axis = Call::AxisOf(call["dim"], call.shape().size());
  const NodeId positions =
      call.graph().TopK(x, axis, call.Constant(call["k"]), call.Flag("largest"));
  const Shape shape = call.ShapeOf(positions);
  std::vector<Index> indices = fusion::Axes(shape);
  indices[axis] = fusion::Gathered(0, call.ShapeOf(x)[axis]);
  return {call.graph().View(x, shape, indices, {positions}), positions};
}

}  // namespace

Lowerings ReductionLowerings() {
  return {{"sum", LowerAccumulation}, {"prod", LowerAccumulation}, {"mean", LowerAccumulation},
          {"var", LowerVariance},     {"var_mean", LowerVariance}, {"amax", LowerExtreme},
          {"amin", LowerExtreme},     {"max", LowerExtreme},       {"min", LowerExtreme},
          {"argmax", LowerPosition},  {"argmin", LowerPosition},   {"any", LowerTruth},
          {"all", LowerTruth},        {"cumsum", LowerScan},       {"cumprod", LowerScan},
          {"cummax", LowerScan},      {"cummin", LowerScan},       {"topk", LowerTopK}};
}

}  // namespace warpsmith::aten
