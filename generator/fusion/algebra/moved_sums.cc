#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "common/model/tensors/dtype.h"
#include "generator/fusion/algebra/product_sums.h"
#include "generator/fusion/algebra/rewrite_passes.h"

namespace warpsmith::fusion {
namespace {

// Moves one sum down through linear operations until it reaches products.
class SumMover {
 public:
  using Filter = std::function<bool(NodeId)>;

  SumMover(Graph& graph, Filter replaceable)
      : graph_(graph), algebra_(graph), replaceable_(std::move(replaceable)) {}

  // Returns the sum with its axes kept, or nothing if it reaches no replaceable product.
  std::optional<NodeId> Move(NodeId id, AxisSet axes) {
    if (axes == 0 || !IsFloating(graph_[id].dtype)) return std::nullopt;
    if (const auto known = moved_.find({id, axes}); known != moved_.end()) return known->second;
    const NodeId exposed = algebra_.MoveViewDown(id);
    const Node node = graph_[exposed];
    const std::optional<NodeId> sum = node.kind == Node::Kind::kPointwise
                                          ? ThroughPointwise(node, axes)
                                          : IntoProduct(exposed, axes);
    return moved_[{id, axes}] = sum;
  }

  [[nodiscard]] const std::set<NodeId>& replaced() const { return replaced_; }

 private:
  std::optional<NodeId> ThroughPointwise(const Node& node, AxisSet axes) {
    if (node.name == "cast") return Move(node.operands[0], axes);
    if (node.name == "neg") {
      const std::optional<NodeId> sum = Move(node.operands[0], axes);
      return sum ? std::optional(graph_.Pointwise("neg", {*sum})) : std::nullopt;
    }
    if (node.name == "add" || node.name == "sub") {
      const std::optional<NodeId> a = Move(node.operands[0], axes);
      const std::optional<NodeId> b = Move(node.operands[1], axes);
      if (!a && !b) return std::nullopt;
      const NodeId first = a ? *a : algebra_.Sum(node.operands[0], axes);
      const NodeId second = b ? *b : algebra_.Sum(node.operands[1], axes);
      return algebra_.Combine(node.name, first, second);
    }
    if (node.name != "mul" && node.name != "div") return std::nullopt;
    const std::optional<NodeId> sum = ThroughScale(node, 0, axes);
    return sum || node.name == "div" ? sum : ThroughScale(node, 1, axes);
  }

  // Only the axes along which the other operand is constant can move.
  std::optional<NodeId> ThroughScale(const Node& node, size_t operand, AxisSet axes) {
    const NodeId scale = node.operands[1 - operand];
    const AxisSet inner = axes & ~algebra_.VaryingAxes(scale);
    const std::optional<NodeId> sum = Move(node.operands[operand], inner);
    if (!sum) return std::nullopt;
    const NodeId scaled = algebra_.Combine(node.name, *sum, algebra_.Collapse(scale, inner));
    return algebra_.Sum(scaled, axes & ~inner);
  }

  std::optional<NodeId> IntoProduct(NodeId id, AxisSet axes) {
    const Node node = graph_[id];
    const bool viewed = node.kind == Node::Kind::kView && node.operands.size() == 1;
    const NodeId product = viewed ? node.operands[0] : id;
    if (!IsProductNode(graph_[product]) || !replaceable_(product)) return std::nullopt;
    const ProductSum sum{graph_[product], node.shape, viewed ? node.indices : Axes(node.shape),
                         axes};
    const bool matmul = sum.product.kind == Node::Kind::kMatmul;
    const auto partial = matmul ? SumMatmul(algebra_, sum) : SumConvolution(algebra_, sum);
    if (!partial) return std::nullopt;
    replaced_.insert(product);
    NodeId total = partial->node;
    if (sum.product.operands.size() > 2) {
      const Index& channel = matmul ? sum.indices.back() : sum.indices[1];
      const NodeId bias = graph_.View(sum.product.operands[2], sum.shape, {channel});
      total = algebra_.Combine("add", total, algebra_.Sum(bias, partial->axes));
    }
    return algebra_.Sum(total, axes & ~partial->axes);
  }

  Graph& graph_;
  Algebra algebra_;
  Filter replaceable_;
  std::map<std::pair<NodeId, AxisSet>, std::optional<NodeId>> moved_;
  std::set<NodeId> replaced_;
};

// Removes the kept axes of a sum, which gives it the shape of the reduction that it replaces.
NodeId DropSummedAxes(Graph& graph, NodeId sum, const Node& reduction) {
  std::vector<Index> indices = Axes(reduction.shape);
  for (const size_t axis : reduction.axes)
    indices.insert(indices.begin() + static_cast<ptrdiff_t>(axis), 0);
  return graph.Cast(graph.View(sum, reduction.shape, indices), reduction.dtype);
}

}  // namespace

Graph MoveSumsThroughProducts(const Graph& graph, Choices& choices) {
  const PostDominators dominators(graph);
  // Each product of the new graph maps to the old node that all of its uses pass through.
  std::map<NodeId, NodeId> origins;
  return Transform(graph, [&](Graph& copy, const Node& node, NodeId id) -> std::optional<NodeId> {
    if (IsProductNode(node)) return origins.try_emplace(copy.Add(node), id).first->first;
    if (node.kind != Node::Kind::kReduce || node.name != "sum") return std::nullopt;
    AxisSet axes = 0;
    for (const size_t axis : node.axes)
      if (copy[node.operands[0]].shape[axis] != 1) axes |= OnlyAxis(axis);

    const size_t first_new = copy.size();
    SumMover mover(copy, [&](NodeId product) {
      const auto origin = origins.find(product);
      return origin != origins.end() && dominators.AllPathsPass(origin->second, id);
    });
    const std::optional<NodeId> sum = mover.Move(node.operands[0], axes);
    if (!sum || std::ranges::any_of(mover.replaced(),
                                    [&](NodeId product) { return DependsOn(copy, *sum, product); }))
      return std::nullopt;
    const bool matmul = copy[*mover.replaced().begin()].kind == Node::Kind::kMatmul;
    const std::string scope =
        choices.NextScope(matmul ? "sum_through_matmul" : "sum_through_convolution");
    if (!choices.PickFlag(scope + ".apply", true)) return std::nullopt;
    for (NodeId added = first_new; added < copy.size(); ++added)
      if (IsProductNode(copy[added])) origins[added] = id;
    return DropSummedAxes(copy, *sum, node);
  });
}

}  // namespace warpsmith::fusion
