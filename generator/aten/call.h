// One traced operation while it is lowered: its arguments, its results and the graph. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/model/tasks/task.h"
#include "generator/aten/trace.h"
#include "generator/fusion/graph.h"

namespace warpsmith::aten {

using fusion::Index;
using fusion::NodeId;
using fusion::Shape;
using Nodes = std::vector<NodeId>;

// The state that all operations of one trace share.
struct LoweringState {
  const Task& task;
  std::vector<Dims> cases;  // These are the listed cases that have an output element.
  fusion::Graph graph;
  Nodes tensors;  // The index is a tensor's number in the trace.
};

class Call {
 public:
  Call(LoweringState& state, const TracedNode& node) : state_(state), node_(node) {}

  [[nodiscard]] fusion::Graph& graph() const { return state_.graph; }
  [[nodiscard]] const std::string& operation() const { return node_.operation; }
  [[nodiscard]] const std::string& origin() const { return node_.origin; }
  // These two describe the first result that the trace uses.
  [[nodiscard]] const Shape& shape() const { return FirstResult().shape; }
  [[nodiscard]] Dtype dtype() const { return FirstResult().dtype; }
  [[nodiscard]] bool Uses(size_t result) const;

  // An argument that the overload lacks is none.
  const Argument& operator[](std::string_view name) const;
  [[nodiscard]] const Argument& At(size_t position) const;
  [[nodiscard]] NodeId Tensor(const Argument& argument) const;
  [[nodiscard]] NodeId Tensor(std::string_view name) const { return Tensor((*this)[name]); }
  [[nodiscard]] bool Flag(std::string_view name) const { return (*this)[name].integer != 0; }
  // Returns an axis of a tensor with `rank` axes. Negative numbers count from the end.
  [[nodiscard]] static size_t AxisOf(const Argument& argument, size_t rank);
  // Refuses the operation, and returns 1, if the integer depends on a dimension.
  int64_t Constant(const Argument& argument);
  // Returns a list of `count` integers. A list with one item repeats.
  [[nodiscard]] std::vector<Index> PerAxis(std::string_view name, size_t count) const;

  // These return copies, because adding a node invalidates references into the graph.
  [[nodiscard]] Shape ShapeOf(NodeId node) const { return graph()[node].shape; }
  [[nodiscard]] Dtype DtypeOf(NodeId node) const { return graph()[node].dtype; }

  // Returns a tensor or a number as a node of the given dtype and shape.
  NodeId Operand(const Argument& argument, Dtype dtype, const Shape& shape);
  // Does the same, and rounds to a 16-bit or fp8 dtype although kernels compute it in float32.
  NodeId Rounded(const Argument& argument, Dtype dtype, const Shape& shape);
  NodeId Integer(const Index& value, Dtype dtype, const Shape& shape);
  // Returns a constant with the dtype and the shape of a node.
  NodeId Like(NodeId node, double value);
  NodeId Convert(NodeId node, Dtype dtype);
  // Broadcasts a node, also along an axis whose size is 1 in only some cases.
  NodeId Expand(NodeId node, const Shape& shape);
  NodeId Apply(const std::string& operation, const Nodes& operands);
  // Reduces in the node's dtype. The list of axes may be empty.
  NodeId Reduce(const std::string& operation, NodeId node, const std::vector<size_t>& axes);

  // Returns whether two integers are equal in every listed case.
  [[nodiscard]] bool AlwaysEqual(const Index& a, const Index& b) const;

  // Records why the operation is not supported, as in "with a varying stride". The first reason
  // stays. A lowering may return the empty result at once, or continue.
  Nodes Refuse(std::string condition);
  [[nodiscard]] const std::string& refusal() const { return refusal_; }

 private:
  [[nodiscard]] const TensorType& FirstResult() const;
  NodeId Real(const Argument& argument, Dtype dtype, const Shape& shape);

  LoweringState& state_;
  const TracedNode& node_;
  std::string refusal_;
};

// A lowering returns the operation's results in order, and may omit the last ones. Each has the
// traced shape, and is cast to the traced dtype afterwards.
using Lowerings = std::map<std::string, std::function<Nodes(Call&)>, std::less<>>;

// Each of these is in the file of its name.
Lowerings SourceLowerings();
Lowerings PointwiseLowerings();
Lowerings DivisionLowerings();
Lowerings ReductionLowerings();
Lowerings ViewLowerings();
Lowerings PiecewiseLowerings();
Lowerings IndexingLowerings();
Lowerings PoolingLowerings();
Lowerings ProductLowerings();

}  // namespace warpsmith::aten
