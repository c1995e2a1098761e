#include "generator/fusion/algebra/algebra.h"

#include <algorithm>
#include <string_view>

#include "common/base/parse.h"
#include "common/model/tensors/dtype.h"
#include "generator/fusion/operations.h"

namespace warpsmith::fusion {

AxisSet AxesUsedBy(const Index& index) {
  constexpr std::string_view kPrefix = "axis";
  AxisSet axes = 0;
  for (const std::string& name : index.Variables())
    if (name.starts_with(kPrefix))
      axes |= OnlyAxis(ParseWhole<size_t>(name.substr(kPrefix.size())).value_or(0));
  return axes;
}

Shape WithUnitAxes(Shape shape, AxisSet axes) {
  for (size_t i = 0; i < shape.size(); ++i)
    if (HasAxis(axes, i)) shape[i] = 1;
  return shape;
}

bool IsProductNode(const Node& node) {
  return node.kind == Node::Kind::kMatmul || node.kind == Node::Kind::kConvolution;
}

std::optional<double> ConstantOf(const Graph& graph, NodeId id) {
  const Node& node = graph[id];
  if (node.kind == Node::Kind::kConstant) return node.value;
  if (node.kind == Node::Kind::kIndex) {
    const std::optional<int64_t> value = node.indices[0].constant();
    return value ? std::optional(static_cast<double>(*value)) : std::nullopt;
  }
  const bool exact_cast =
      node.kind == Node::Kind::kPointwise && node.name == "cast" && IsFloating(node.dtype);
  if (exact_cast || node.kind == Node::Kind::kView) return ConstantOf(graph, node.operands[0]);
  return std::nullopt;
}

bool DependsOn(const Graph& graph, NodeId from, NodeId to) {
  if (from < to) return false;
  std::vector<bool> reached(from + 1);
  reached[from] = true;
  for (NodeId id = from; id > to; --id)
    if (reached[id])
      for (const NodeId operand : graph[id].operands) reached[operand] = true;
  return reached[to];
}

// A node's parent is the nearest common ancestor of its users. The root stands for all outputs.
PostDominators::PostDominators(const Graph& graph) : parents_(graph.size(), graph.size()) {
  std::vector<std::vector<NodeId>> users = Users(graph);
  for (const Graph::Output& output : graph.outputs()) users[output.node].push_back(graph.size());
  for (NodeId id = graph.size(); id-- > 0;) {
    if (users[id].empty()) continue;
    NodeId common = users[id][0];
    for (NodeId user : users[id]) {
      while (user != common) {
        NodeId& earlier = user < common ? user : common;
        earlier = parents_[earlier];
      }
    }
    parents_[id] = common;
  }
}

bool PostDominators::AllPathsPass(NodeId from, NodeId through) const {
  while (from < through) from = parents_[from];
  return from == through;
}

NodeId Algebra::MoveViewDown(NodeId id) {
  const Node view = graph_[id];
  if (view.kind != Node::Kind::kView || view.operands.size() != 1) return id;
  Node source = graph_[view.operands[0]];
  if (source.kind != Node::Kind::kPointwise) return id;
  for (NodeId& operand : source.operands) operand = graph_.View(operand, view.shape, view.indices);
  source.shape = view.shape;
  return graph_.Add(std::move(source));
}

AxisSet Algebra::VaryingAxes(NodeId id) {
  if (const auto known = varying_.find(id); known != varying_.end()) return known->second;
  const Node& node = graph_[id];
  AxisSet axes = 0;
  switch (node.kind) {
    case Node::Kind::kConstant:
    case Node::Kind::kScalar:
    case Node::Kind::kIndex:
    case Node::Kind::kPointwise:
    case Node::Kind::kBranch:
      for (const Index& index : node.indices) axes |= AxesUsedBy(index);
      for (const NodeId operand : node.operands) axes |= VaryingAxes(operand);
      break;
    case Node::Kind::kView:
      for (size_t i = 0; i < node.indices.size(); ++i)
        if (HasAxis(VaryingAxes(node.operands[0]), i)) axes |= AxesUsedBy(node.indices[i]);
      for (size_t i = 1; i < node.operands.size(); ++i) axes |= VaryingAxes(node.operands[i]);
      break;
    default:
      for (const Index& axis : Axes(node.shape)) axes |= AxesUsedBy(axis);
  }
  return varying_[id] = axes;
}

// The view moves down to the leaves, which do not use the axes. A view at coordinate 0 of the node
// itself would be out of bounds when an axis is empty.
NodeId Algebra::Collapse(NodeId id, AxisSet axes) {
  const Shape shape = WithUnitAxes(graph_[id].shape, axes);
  if (shape == graph_[id].shape) return id;
  if (const auto known = collapsed_.find({id, axes}); known != collapsed_.end())
    return known->second;
  const NodeId exposed = MoveViewDown(id);
  Node node = graph_[exposed];
  NodeId result = 0;
  if (node.kind == Node::Kind::kPointwise || node.kind == Node::Kind::kIndex) {
    for (NodeId& operand : node.operands) operand = Collapse(operand, axes);
    node.shape = shape;
    result = graph_.Add(std::move(node));
  } else if (node.kind == Node::Kind::kView &&
             graph_[node.operands[0]].kind == Node::Kind::kIndex && node.operands.size() == 1) {
    const Index value = graph_[node.operands[0]].indices[0].Substitute(BindAxes(node.indices));
    result = graph_.IndexValue(value, shape);
  } else {
    result = graph_.View(exposed, shape, Axes(shape));
  }
  return collapsed_[{id, axes}] = result;
}

NodeId Algebra::Widen(NodeId id) { return graph_.Cast(id, ComputeType(graph_[id].dtype)); }

NodeId Algebra::Sum(NodeId id, AxisSet axes) {
  const Shape shape = graph_[id].shape;
  const AxisSet varying = VaryingAxes(id) & axes;
  NodeId sum = Widen(Collapse(id, axes & ~varying));
  const Shape result = WithUnitAxes(shape, axes);
  Index repeats = 1;
  std::vector<size_t> reduced;
  std::vector<Index> kept;
  for (size_t i = 0; i < shape.size(); ++i) {
    if (HasAxis(axes & ~varying, i)) repeats = repeats * shape[i];
    if (HasAxis(varying, i))
      reduced.push_back(i);
    else
      kept.push_back(Axis(result, i));
  }
  if (!reduced.empty()) sum = graph_.View(graph_.Reduce("sum", sum, reduced), result, kept);
  return repeats == 1 ? sum : Combine("mul", sum, graph_.IndexValue(repeats, result));
}

NodeId Algebra::Combine(const std::string& operation, NodeId a, NodeId b) {
  Shape shape = graph_[a].shape;
  for (size_t i = 0; i < shape.size(); ++i)
    if (shape[i] == 1) shape[i] = graph_[b].shape[i];
  const bool wide = graph_[a].dtype == Dtype::kFloat64 || graph_[b].dtype == Dtype::kFloat64;
  const Dtype dtype = wide ? Dtype::kFloat64 : Dtype::kFloat32;
  const NodeId first = graph_.Broadcast(graph_.Cast(a, dtype), shape);
  const NodeId second = graph_.Broadcast(graph_.Cast(b, dtype), shape);
  return graph_.Pointwise(operation, {first, second});
}

}  // namespace warpsmith::fusion
