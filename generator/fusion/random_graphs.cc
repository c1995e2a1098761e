#include "generator/fusion/random_graphs.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "common/base/random.h"

namespace warpsmith::fusion {
namespace {

std::vector<std::string> ShapeTexts(const Shape& shape) {
  std::vector<std::string> texts;
  for (const Index& size : shape) texts.push_back(size.Text());
  return texts;
}

class GraphDrawer {
 public:
  explicit GraphDrawer(uint64_t seed) : random_(seed) {}

  Graph Draw() {
    Shape shape = {Index::Dimension("a"), Index::Dimension("b"), Index::Dimension("c")};
    if (random_.Chance(0.3)) shape = {shape[0], shape[1] * shape[2]};
    std::vector<NodeId> steps = {NewInput(shape)};
    for (uint64_t count = 1 + random_.Below(6); count > 0; --count) {
      if (graph_[steps.back()].shape.empty()) break;
      const NodeId next = Step(steps.back());
      // Joining an earlier value gives nodes several users.
      const NodeId earlier = steps[random_.Below(steps.size())];
      steps.push_back(graph_[earlier].shape == graph_[next].shape && random_.Chance(0.4)
                          ? graph_.Pointwise("add", {next, earlier})
                          : next);
    }
    graph_.AddOutput("y", steps.back());
    if (random_.Chance(0.4)) graph_.AddOutput("z", steps[random_.Below(steps.size())]);
    if (random_.Chance(0.15)) graph_.AddOutput("picked", Selection(steps.front()));
    return Transform(graph_, nullptr);
  }

 private:
  NodeId NewInput(const Shape& shape) {
    // The first names are also those of the kernels' own variables.
    static constexpr std::array kNames = {"x", "row", "e", "lane", "max", "t0"};
    const size_t number = inputs_++;
    return graph_.Input(number < kNames.size() ? kNames.at(number) : fmt::format("w{}", number),
                        Dtype::kFloat32, shape);
  }

  NodeId Step(NodeId x) {
    const Shape shape = graph_[x].shape;
    const size_t axis = random_.Chance(0.5) ? shape.size() - 1 : random_.Below(shape.size());
    switch (random_.Below(13)) {
      case 0: return graph_.Pointwise(random_.Chance(0.5) ? "tanh" : "sigmoid", {x});
      case 1:
        return graph_.Pointwise(
            "mul", {x, graph_.View(NewInput({shape[axis]}), shape, {Axis(shape, axis)})});
      case 2:
        return graph_.Reduce(random_.Chance(0.5) ? "sum" : "max", x, SomeAxes(shape.size(), axis));
      case 3: return Softmax(x, axis);
      case 4: return Normalize(x, SomeAxes(shape.size(), axis));
      case 5: return Transpose(x, axis);
      case 6:
        return shape.size() > 1
                   ? graph_.Reshape(
                         Normalize(
                             graph_.Reshape(x, {Product(std::span(shape).first(shape.size() - 1)),
                                                shape.back()}),
                             {axis % 2}),
                         shape)
                   : x;
      case 7: return Concatenate(x, axis);
      case 8: return Pool(x, axis);
      case 9: return graph_.Scan(random_.Chance(0.7) ? "sum" : "max", x, axis);
      case 10: return Flip(x, axis);
      case 11: return Multiply(x);
      default: return graph_.Pointwise("max", {x, NewInput(shape)});
    }
  }

  std::vector<size_t> SomeAxes(size_t rank, size_t first) {
    std::vector<size_t> axes;
    for (size_t axis = 0; axis < rank; ++axis)
      if (axis == first || random_.Chance(0.3)) axes.push_back(axis);
    return axes;
  }

  NodeId ReduceAndExpand(const std::string& operation, NodeId x, const std::vector<size_t>& axes) {
    const Shape shape = graph_[x].shape;
    std::vector<Index> kept;
    for (size_t axis = 0; axis < shape.size(); ++axis)
      if (std::ranges::count(axes, axis) == 0) kept.push_back(Axis(shape, axis));
    return graph_.View(graph_.Reduce(operation, x, axes), shape, kept);
  }

  NodeId Softmax(NodeId x, size_t axis) {
    const NodeId power =
        graph_.Pointwise("exp", {graph_.Pointwise("sub", {x, ReduceAndExpand("max", x, {axis})})});
    return graph_.Pointwise("div", {power, ReduceAndExpand("sum", power, {axis})});
  }

  NodeId Normalize(NodeId x, const std::vector<size_t>& axes) {
    const NodeId squares = ReduceAndExpand("sum", graph_.Pointwise("mul", {x, x}), axes);
    const NodeId one = graph_.Constant(1, Dtype::kFloat32, Shape(graph_[x].shape));
    return graph_.Pointwise(
        "mul", {x, graph_.Pointwise("rsqrt", {graph_.Pointwise("add", {squares, one})})});
  }

  NodeId Transpose(NodeId x, size_t axis) {
    std::vector<size_t> order(graph_[x].shape.size());
    std::iota(order.begin(), order.end(), 0);
    std::swap(order[axis], order[(axis + order.size() - 1) % order.size()]);
    return graph_.Permute(x, order);
  }

  NodeId Flip(NodeId x, size_t axis) {
    const Shape shape = graph_[x].shape;
    std::vector<Index> indices = Axes(shape);
    indices[axis] = shape[axis] - 1 - indices[axis];
    return graph_.View(x, shape, indices);
  }

  NodeId Concatenate(NodeId x, size_t axis) {
    Shape shape = graph_[x].shape;
    const Index length = shape[axis];
    shape[axis] = 4;
    const NodeId tail = NewInput(shape);
    shape[axis] = AsSize(length + 4);
    std::vector<Index> indices = Axes(shape);
    const NodeId first = graph_.View(x, shape, indices);
    indices[axis] = indices[axis] - length;
    return graph_.Branch({length - 1 - Axis(shape, axis)}, first,
                         graph_.View(tail, shape, indices));
  }

  // Pools windows of three elements with one element of zero padding.
  NodeId Pool(NodeId x, size_t axis) {
    Shape shape = graph_[x].shape;
    const Index length = shape[axis];
    const auto stride = static_cast<int64_t>(1 + random_.Below(2));
    shape[axis] = AsSize((length - 1) / stride + 1);
    shape.emplace_back(3);
    std::vector<Index> indices = Axes(shape);
    indices[axis] = indices[axis] * stride + indices.back() - 1;
    indices.pop_back();
    const NodeId window = graph_.View(x, shape, indices);
    const NodeId padded = graph_.Branch({indices[axis], length - 1 - indices[axis]}, window,
                                        graph_.Constant(0, Dtype::kFloat32, shape));
    return graph_.Reduce(random_.Chance(0.5) ? "sum" : "max", padded, {indices.size()});
  }

  NodeId Multiply(NodeId x) {
    Shape shape = graph_[x].shape;
    if (shape.size() < 2) return x;
    shape[shape.size() - 2] = Index::Dimension("b");
    NodeId other = Transpose(NewInput(shape), shape.size() - 1);
    if (random_.Chance(0.5)) other = NewInput(Shape(graph_[other].shape));
    return graph_.Pointwise("tanh", {graph_.Matmul(graph_.Pointwise("tanh", {x}), other)});
  }

  // Only an input is selected from, because rounding could reorder computed values.
  NodeId Selection(NodeId input) {
    const size_t axis = random_.Below(graph_[input].shape.size());
    if (random_.Chance(0.5))
      return graph_.Cast(graph_.Reduce("argmax", input, {axis}), Dtype::kFloat32);
    const NodeId positions = graph_.TopK(input, axis, 3, random_.Chance(0.5));
    const Shape shape = graph_[positions].shape;
    std::vector<Index> indices = Axes(shape);
    indices[axis] = Gathered(0, graph_[input].shape[axis]);
    return graph_.View(input, shape, indices, {positions});
  }

  Random random_;
  Graph graph_;
  size_t inputs_ = 0;
};

}  // namespace

TestProblem ProblemOf(Graph graph, const Dims& train) {
  Task task;
  task.ops = LibraryUse::kNone;
  for (NodeId id = 0; id < graph.size(); ++id)
    if (const Node& node = graph[id]; node.kind == Node::Kind::kInput)
      task.inputs.push_back(
          {.name = node.name, .dtype = node.dtype, .shape = ShapeTexts(node.shape)});
  for (const Graph::Output& output : graph.outputs())
    task.outputs.push_back({.name = output.name,
                            .dtype = graph[output.node].dtype,
                            .shape = ShapeTexts(graph[output.node].shape)});
  task.host_cases = {{CaseRole::kTrain, train}, {CaseRole::kEdge, {{"a", 3}, {"b", 5}, {"c", 37}}}};
  task.cuda_cases = task.host_cases;
  return {std::move(graph), std::move(task)};
}

TestProblem RandomProblem(uint64_t seed) { return ProblemOf(GraphDrawer(seed).Draw()); }

}  // namespace warpsmith::fusion
