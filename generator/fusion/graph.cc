#include "generator/fusion/graph.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/check.h"
#include "generator/fusion/operations.h"

namespace warpsmith::fusion {
namespace {

using IndexPrinter = std::string (*)(const Index&);

std::string JoinIndices(const std::vector<Index>& indices, IndexPrinter print) {
  std::vector<std::string> texts;
  std::ranges::transform(indices, std::back_inserter(texts), print);
  return fmt::format("[{}]", fmt::join(texts, ", "));
}

std::string DescribeNode(const Node& node, IndexPrinter print) {
  static constexpr std::array kKinds = {
      "input",  "scalar", "constant", "index",  "pointwise",   "view",      "branch",
      "reduce", "scan",   "topk",     "matmul", "convolution", "attention", "column_sums"};
  std::string text = fmt::format("{}{} {}", ToString(node.dtype), JoinIndices(node.shape, print),
                                 kKinds.at(static_cast<size_t>(node.kind)));
  if (!node.name.empty()) text += " " + node.name;
  for (const NodeId operand : node.operands) text += fmt::format(" %{}", operand);
  if (!node.indices.empty()) text += " at " + JoinIndices(node.indices, print);
  if (!node.axes.empty()) text += fmt::format(" axes {}", node.axes);
  if (node.kind == Node::Kind::kConstant || node.value != 0) text += fmt::format(" {}", node.value);
  if (node.op != LibraryOp::kNone) text += fmt::format(" {}", ToString(node.op));
  for (const auto& [name, setting] : node.settings) text += fmt::format(" {} {}", name, setting);
  if (node.kind == Node::Kind::kConvolution) {
    const Convolution& by = node.convolution;
    text += fmt::format(" stride {} padding {} dilation {} output_padding {} groups {}", by.stride,
                        by.padding, by.dilation, by.output_padding, by.groups);
  }
  return text;
}

}  // namespace

Index Axis(const Shape& shape, size_t axis) {
  return Index::Variable(fmt::format("axis{}", axis), shape.at(axis));
}

std::vector<Index> Axes(const Shape& shape) {
  std::vector<Index> axes;
  for (size_t i = 0; i < shape.size(); ++i) axes.push_back(Axis(shape, i));
  return axes;
}

Index Gathered(size_t operand, const Index& bound) {
  return Index::Variable(fmt::format("gathered{}", operand), bound);
}

std::map<std::string, Index> BindAxes(const std::vector<Index>& coordinates) {
  std::map<std::string, Index> values;
  for (size_t i = 0; i < coordinates.size(); ++i) values[fmt::format("axis{}", i)] = coordinates[i];
  return values;
}

NodeId Graph::Add(Node node) {
  for (Index& size : node.shape) size = AsSize(size);
  const auto [at, added] = ids_.try_emplace(
      DescribeNode(node, [](const Index& index) { return index.key(); }), nodes_.size());
  if (added) nodes_.push_back(std::move(node));
  return at->second;
}

NodeId Graph::Input(const std::string& name, Dtype dtype, const Shape& shape) {
  return Add({.kind = Node::Kind::kInput, .dtype = dtype, .shape = shape, .name = name});
}

NodeId Graph::Scalar(const std::string& name, Dtype dtype, const Shape& shape) {
  return Add({.kind = Node::Kind::kScalar, .dtype = dtype, .shape = shape, .name = name});
}

NodeId Graph::Constant(double value, Dtype dtype, const Shape& shape) {
  return Add({.kind = Node::Kind::kConstant, .dtype = dtype, .shape = shape, .value = value});
}

NodeId Graph::IndexValue(const Index& value, const Shape& shape) {
  return Add(
      {.kind = Node::Kind::kIndex, .dtype = Dtype::kInt64, .shape = shape, .indices = {value}});
}

NodeId Graph::Pointwise(const std::string& operation, const std::vector<NodeId>& operands) {
  const Operation* found = FindOperation(operation);
  CHECK(found != nullptr && static_cast<size_t>(found->arity) == operands.size(),
        "the operation exists and gets all its operands");
  const Node& last = nodes_[operands.back()];
  return Add({.kind = Node::Kind::kPointwise,
              .dtype = found->predicate ? Dtype::kBool : last.dtype,
              .shape = last.shape,
              .name = operation,
              .operands = operands});
}

NodeId Graph::Cast(NodeId operand, Dtype dtype) {
  if (nodes_[operand].dtype == dtype) return operand;
  return Add({.kind = Node::Kind::kPointwise,
              .dtype = dtype,
              .shape = nodes_[operand].shape,
              .name = "cast",
              .operands = {operand}});
}

NodeId Graph::View(NodeId operand, const Shape& shape, const std::vector<Index>& indices,
                   const std::vector<NodeId>& gathered) {
  const Node source = nodes_[operand];
  CHECK(indices.size() == source.shape.size(), "a view has one index per axis of its operand");
  if (gathered.empty() && shape == source.shape && indices == Axes(shape)) return operand;
  if (source.kind == Node::Kind::kConstant) return Constant(source.value, source.dtype, shape);
  if (source.kind == Node::Kind::kScalar) return Scalar(source.name, source.dtype, shape);
  if (source.kind == Node::Kind::kView && source.operands.size() == 1) {
    const auto axes = BindAxes(indices);
    std::vector<Index> composed;
    for (const Index& index : source.indices) composed.push_back(index.Substitute(axes));
    return View(source.operands[0], shape, composed, gathered);
  }
  Node view{.kind = Node::Kind::kView,
            .dtype = source.dtype,
            .shape = shape,
            .operands = {operand},
            .indices = indices};
  view.operands.insert(view.operands.end(), gathered.begin(), gathered.end());
  return Add(std::move(view));
}

NodeId Graph::Reshape(NodeId operand, const Shape& shape) {
  if (shape == nodes_[operand].shape) return operand;
  return View(operand, shape, Delinearize(Linearize(Axes(shape), shape), nodes_[operand].shape));
}

NodeId Graph::Permute(NodeId operand, const std::vector<size_t>& order) {
  Shape shape;
  for (const size_t axis : order) shape.push_back(nodes_[operand].shape.at(axis));
  std::vector<Index> indices(order.size());
  for (size_t i = 0; i < order.size(); ++i) indices[order[i]] = Axis(shape, i);
  return View(operand, shape, indices);
}

NodeId Graph::Broadcast(NodeId operand, const Shape& shape) {
  const Shape from = nodes_[operand].shape;
  CHECK(from.size() <= shape.size(), "a broadcast does not drop axes");
  std::vector<Index> indices;
  for (size_t i = 0; i < from.size(); ++i)
    indices.push_back(from[i] == 1 ? 0 : Axis(shape, shape.size() - from.size() + i));
  return View(operand, shape, indices);
}

NodeId Graph::Branch(const std::vector<Index>& conditions, NodeId inside, NodeId outside) {
  std::vector<Index> open;
  std::ranges::remove_copy_if(conditions, std::back_inserter(open), IsNonNegative);
  if (open.empty()) return inside;
  return Add({.kind = Node::Kind::kBranch,
              .dtype = nodes_[inside].dtype,
              .shape = nodes_[inside].shape,
              .operands = {inside, outside},
              .indices = open});
}

NodeId Graph::Reduce(const std::string& operation, NodeId operand, std::vector<size_t> axes) {
  std::ranges::sort(axes);
  const Node& source = nodes_[operand];
  Shape shape;
  for (size_t i = 0; i < source.shape.size(); ++i)
    if (!std::ranges::binary_search(axes, i)) shape.push_back(source.shape[i]);
  return Add({.kind = Node::Kind::kReduce,
              .dtype = operation.starts_with("arg") ? Dtype::kInt64 : source.dtype,
              .shape = shape,
              .name = operation,
              .operands = {operand},
              .axes = std::move(axes)});
}

NodeId Graph::Scan(const std::string& operation, NodeId operand, size_t axis) {
  return Add({.kind = Node::Kind::kScan,
              .dtype = nodes_[operand].dtype,
              .shape = nodes_[operand].shape,
              .name = operation,
              .operands = {operand},
              .axes = {axis}});
}

NodeId Graph::TopK(NodeId operand, size_t axis, int64_t count, bool largest) {
  Shape shape = nodes_[operand].shape;
  shape.at(axis) = count;
  return Add({.kind = Node::Kind::kTopK,
              .dtype = Dtype::kInt64,
              .shape = shape,
              .name = largest ? "largest" : "smallest",
              .operands = {operand},
              .axes = {axis}});
}

NodeId Graph::Matmul(NodeId a, NodeId b, std::optional<NodeId> bias) {
  Node product{.kind = Node::Kind::kMatmul,
               .dtype = nodes_[a].dtype,
               .shape = nodes_[a].shape,
               .operands = {a, b}};
  product.shape.back() = nodes_[b].shape.back();
  if (bias) product.operands.push_back(*bias);
  return Add(std::move(product));
}

Graph Transform(const Graph& graph, const Replacement& replace) {
  std::vector<bool> live(graph.size());
  for (const Graph::Output& output : graph.outputs()) live[output.node] = true;
  for (NodeId id = graph.size(); id-- > 0;)
    if (live[id])
      for (const NodeId operand : graph[id].operands) live[operand] = true;

  Graph copy;
  std::vector<NodeId> mapped(graph.size());
  for (NodeId id = 0; id < graph.size(); ++id) {
    if (!live[id]) continue;
    Node node = graph[id];
    for (NodeId& operand : node.operands) operand = mapped[operand];
    if (const auto replaced = replace ? replace(copy, node, id) : std::nullopt)
      mapped[id] = *replaced;
    else if (node.kind == Node::Kind::kView)
      mapped[id] = copy.View(node.operands[0], node.shape, node.indices,
                             {node.operands.begin() + 1, node.operands.end()});
    else
      mapped[id] = copy.Add(std::move(node));
  }
  for (const Graph::Output& output : graph.outputs())
    copy.AddOutput(output.name, mapped[output.node]);
  // A replacement can leave nodes without users, which a second copy drops.
  return replace || std::ranges::find(live, false) != live.end() ? Transform(copy, nullptr) : copy;
}

std::vector<std::vector<NodeId>> Users(const Graph& graph) {
  std::vector<std::vector<NodeId>> users(graph.size());
  for (NodeId id = 0; id < graph.size(); ++id)
    for (const NodeId operand : graph[id].operands)
      if (users[operand].empty() || users[operand].back() != id) users[operand].push_back(id);
  return users;
}

std::string ToString(const Graph& graph) {
  std::string text;
  for (NodeId id = 0; id < graph.size(); ++id)
    text += fmt::format("%{} = {}\n", id,
                        DescribeNode(graph[id], [](const Index& index) { return index.Text(); }));
  for (const Graph::Output& output : graph.outputs())
    text += fmt::format("{} = %{}\n", output.name, output.node);
  return text;
}

}  // namespace warpsmith::fusion
