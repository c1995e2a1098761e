// The analyses and constructions that rewrites share. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "generator/fusion/graph.h"

namespace warpsmith::fusion {

// Bit i stands for axis i.
using AxisSet = uint64_t;

constexpr AxisSet OnlyAxis(size_t axis) { return AxisSet{1} << axis; }
constexpr bool HasAxis(AxisSet axes, size_t axis) { return (axes & OnlyAxis(axis)) != 0; }

// Returns the axes whose coordinates occur in an expression.
AxisSet AxesUsedBy(const Index& index);
// Returns the shape with a size of 1 along the axes.
Shape WithUnitAxes(Shape shape, AxisSet axes);

bool IsProductNode(const Node& node);  // A matrix product or a convolution.
// Returns the value of a node that is one number everywhere.
std::optional<double> ConstantOf(const Graph& graph, NodeId id);
// Returns whether `to` is `from` or one of its direct or indirect operands.
bool DependsOn(const Graph& graph, NodeId from, NodeId to);

// Answers whether every path from a node to an output passes through another node. Replacing the
// second node can then make the first one dead.
class PostDominators {
 public:
  explicit PostDominators(const Graph& graph);
  [[nodiscard]] bool AllPathsPass(NodeId from, NodeId through) const;

 private:
  std::vector<NodeId> parents_;
};

// Adds nodes to a graph. Sums keep their axes with a size of 1, and arithmetic gives nodes of the
// compute type, so that a stored sum of float16 values neither rounds nor overflows.
class Algebra {
 public:
  // The graph outlives this object.
  explicit Algebra(Graph& graph) : graph_(graph) {}

  [[nodiscard]] Graph& graph() const { return graph_; }

  // Returns an equal node in which a view of a pointwise node has become a pointwise node of views.
  NodeId MoveViewDown(NodeId id);
  // Returns the axes along which the node's value may change.
  AxisSet VaryingAxes(NodeId id);
  // Shrinks axes along which the node does not vary to a size of 1.
  NodeId Collapse(NodeId id, AxisSet axes);
  NodeId Widen(NodeId id);  // Casts to the compute type.
  NodeId Sum(NodeId id, AxisSet axes);
  // Applies a binary operation to nodes of equal rank, and broadcasts their sizes of 1.
  NodeId Combine(const std::string& operation, NodeId a, NodeId b);

 private:
  Graph& graph_;
  std::map<NodeId, AxisSet> varying_;
  std::map<std::pair<NodeId, AxisSet>, NodeId> collapsed_;
};

}  // namespace warpsmith::fusion
