#include "generator/fusion/variances.h"

#include <optional>

#include "generator/fusion/algebra/algebra.h"
#include "generator/fusion/operations.h"
#include "generator/fusion/passes.h"

namespace warpsmith::fusion {
namespace {

bool IsOperation(const Node& node, const char* name) {
  return node.kind == Node::Kind::kPointwise && node.name == name;
}

bool RereadsRows(const Graph& graph, const Node& sum, const Target& target) {
  const int64_t bytes = target.LargestTimed(Product(ReducedShape(graph, sum))) * 4;
  return sum.axes.back() + 1 < graph[sum.operands[0]].shape.size() ||
         bytes > target.device().max_shared_bytes ||
         target.Typical(Product(sum.shape)) < target.device().sm_count;
}

NodeId Expand(Graph& graph, const Node& sum, NodeId x, NodeId center) {
  const auto wide = [&](NodeId id) { return graph.Cast(id, Dtype::kFloat64); };
  const auto apply = [&](const char* name, NodeId a, NodeId b) {
    return graph.Pointwise(name, {a, b});
  };
  const NodeId mean = wide(graph.Reshape(center, sum.shape));
  const NodeId count = wide(graph.IndexValue(Product(ReducedShape(graph, sum)), sum.shape));
  const NodeId total = graph.Reduce("sum", wide(x), sum.axes);
  const NodeId squares = graph.Reduce("sum", apply("mul", wide(x), wide(x)), sum.axes);
  const NodeId excess = apply("sub", apply("add", total, total), apply("mul", count, mean));
  const NodeId result = apply("sub", squares, apply("mul", mean, excess));
  // Rounding must not make the variance of equal elements negative.
  return graph.Cast(apply("max", result, graph.Constant(0, Dtype::kFloat64, sum.shape)), sum.dtype);
}

}  // namespace

Graph ChooseVarianceMethods(const Graph& graph, const Target& target, Choices& choices) {
  constexpr int64_t kShortestRow = 256;
  if (target.is_host()) return graph;
  return Transform(graph, [&](Graph& into, const Node& node, NodeId) -> std::optional<NodeId> {
    if (node.kind != Node::Kind::kReduce || node.name != "sum" || node.dtype != Dtype::kFloat32)
      return std::nullopt;
    const Node square = into[node.operands[0]];
    if (!IsOperation(square, "mul") || square.operands[0] != square.operands[1])
      return std::nullopt;
    const Node deviation = into[square.operands[0]];
    if (!IsOperation(deviation, "sub") ||
        target.Typical(Product(ReducedShape(into, node))) < kShortestRow ||
        !RereadsRows(into, node, target))
      return std::nullopt;
    AxisSet reduced = 0;
    for (const size_t axis : node.axes) reduced |= OnlyAxis(axis);
    Algebra algebra(into);
    const NodeId center = deviation.operands[1];
    if ((algebra.VaryingAxes(center) & reduced) != 0 ||
        !DependsOn(into, center, deviation.operands[0]) ||
        !choices.PickFlag(choices.NextScope("variance") + ".one_pass", true))
      return std::nullopt;
    return Expand(into, node, deviation.operands[0], algebra.Collapse(center, reduced));
  });
}

}  // namespace warpsmith::fusion
