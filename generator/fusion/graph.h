// A task's computation as a graph of a few primitive tensor operations over symbolic sizes. Pure.
//
// Nodes are in topological order, and equal nodes are shared. Broadcasts and type promotions are
// explicit. float16, bfloat16 and fp8 are storage types: kernels compute such nodes in float32 and
// round only what they store, as Inductor does. An explicit conversion has a node that rounds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "generator/fusion/index.h"
#include "schema/plan.h"

namespace warpsmith::fusion {

using NodeId = size_t;

struct Node {
  enum class Kind : uint8_t {
    kInput,     // The contiguous buffer `name`.
    kScalar,    // The task's scalar `name`, at every position.
    kConstant,  // `value`, at every position.
    kIndex,     // The value of indices[0], an expression over Axis(i).
    // The function `name` of operations.h, applied to operands of this node's shape.
    kPointwise,
    // operands[0] at `indices`: one expression per operand axis, over Axis(i) and Gathered(j).
    // Gathered(j) is the value of the integer node operands[1 + j], which has this node's shape.
    kView,
    // operands[0] where all `indices` are non-negative, and otherwise operands[1]. Only the
    // selected operand is evaluated, so the other may be a view that is out of bounds there.
    kBranch,
    // Reduces `axes` and drops them. `name` is sum, prod, max, min, argmax or argmin. An index is
    // row-major over the reduced axes, and the first of equal elements wins.
    kReduce,
    kScan,  // The inclusive scan along axes[0]. `name` is sum, prod, max or min.
    // The int64 positions of the first elements along axes[0] in sorted order. `name` is "largest"
    // or "smallest". The values are a gather at these positions.
    kTopK,
    kMatmul,  // [m, k] x [k, n] or [batch, m, k] x [batch, k, n], plus an optional bias [n].
    // Input, weight and optional bias, as `op` and `convolution` describe. If the number of
    // groups varies with the dimensions, convolution.groups is 0 and indices[0] is that number.
    kConvolution,
    // Query, key, value and an optional mask for the library step `op`. Until
    // ChooseAttentionMethods removes it, a last operand computes the same result from products and
    // a softmax.
    kAttention,
    // Partial sums over the rows of a matrix, with the shape [parts, columns]. The kernel decides
    // how it divides the rows among the parts. axes[0] is 1, the axis along a row.
    kColumnSums,
  };

  Kind kind = Kind::kInput;
  Dtype dtype = Dtype::kFloat32;
  Shape shape;
  std::string name;
  std::vector<NodeId> operands;
  std::vector<Index> indices;
  std::vector<size_t> axes;  // In ascending order.
  double value = 0;
  LibraryOp op = LibraryOp::kNone;
  Convolution convolution;
  std::map<std::string, std::string> settings;  // Those of a kAttention, as a plan writes them.
  // Above 1, a kReduce or kMatmul has this extra last axis. Each position holds the result for a
  // part of the reduced elements, and the kernel decides how it divides them.
  int64_t parts = 1;
};

// The coordinate along an axis of the node whose `indices` use it.
Index Axis(const Shape& shape, size_t axis);
std::vector<Index> Axes(const Shape& shape);
// The value of a view's index operand, which is below `bound`.
Index Gathered(size_t operand, const Index& bound);
// Returns the substitution that replaces each Axis(i) with coordinates[i].
std::map<std::string, Index> BindAxes(const std::vector<Index>& coordinates);

class Graph {
 public:
  struct Output {
    std::string name;
    NodeId node = 0;  // It has the shape and dtype of the task's output.
  };

  // Adding a node invalidates references to nodes.
  const Node& operator[](NodeId id) const { return nodes_[id]; }
  [[nodiscard]] size_t size() const { return nodes_.size(); }
  [[nodiscard]] const std::vector<Output>& outputs() const { return outputs_; }
  void AddOutput(std::string name, NodeId node) { outputs_.push_back({std::move(name), node}); }

  // Returns the id of an equal node if there is one.
  NodeId Add(Node node);

  NodeId Input(const std::string& name, Dtype dtype, const Shape& shape);
  NodeId Scalar(const std::string& name, Dtype dtype, const Shape& shape);
  NodeId Constant(double value, Dtype dtype, const Shape& shape);
  // An int64 node.
  NodeId IndexValue(const Index& value, const Shape& shape);
  // The result has the last operand's dtype, or bool for a predicate. Operands have equal shapes.
  NodeId Pointwise(const std::string& operation, const std::vector<NodeId>& operands);
  NodeId Cast(NodeId operand, Dtype dtype);
  // A view of a view becomes one view, and the identity returns its operand.
  NodeId View(NodeId operand, const Shape& shape, const std::vector<Index>& indices,
              const std::vector<NodeId>& gathered = {});
  NodeId Reshape(NodeId operand, const Shape& shape);
  // Axis i of the result is axis order[i] of the operand.
  NodeId Permute(NodeId operand, const std::vector<size_t>& order);
  // Follows PyTorch's rules: shapes align at their ends, and sizes of 1 expand.
  NodeId Broadcast(NodeId operand, const Shape& shape);
  NodeId Branch(const std::vector<Index>& conditions, NodeId inside, NodeId outside);
  NodeId Reduce(const std::string& operation, NodeId operand, std::vector<size_t> axes);
  NodeId Scan(const std::string& operation, NodeId operand, size_t axis);
  NodeId TopK(NodeId operand, size_t axis, int64_t count, bool largest);
  NodeId Matmul(NodeId a, NodeId b, std::optional<NodeId> bias = std::nullopt);

 private:
  std::vector<Node> nodes_;
  std::map<std::string, NodeId> ids_;
  std::vector<Output> outputs_;
};

// Returns a copy of the nodes that the outputs depend on. `replace` gets the new graph, each node
// with its operands already mapped into that graph, and the node's old id. It returns a node of the
// same shape and dtype, or nothing to keep the node.
using Replacement = std::function<std::optional<NodeId>(Graph&, const Node&, NodeId)>;
Graph Transform(const Graph& graph, const Replacement& replace);

// Returns the nodes that use each node as an operand.
std::vector<std::vector<NodeId>> Users(const Graph& graph);

// Returns one line per node, for tests and messages.
std::string ToString(const Graph& graph);

}  // namespace warpsmith::fusion
