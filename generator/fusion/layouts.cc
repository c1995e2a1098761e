#include "generator/fusion/layouts.h"

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <utility>

#include "generator/fusion/loop_nest.h"
#include "generator/fusion/passes.h"
#include "generator/fusion/values.h"

namespace warpsmith::fusion {
namespace {

struct Layout {
  std::optional<size_t> adjacent;
  int64_t elements = 0;  // The largest buffer behind the node has this many.
};

Layout LayoutOfView(const Node& view, const Layout& source) {
  Layout layout{.elements = source.elements};
  for (size_t axis = 0; source.adjacent && axis < view.shape.size(); ++axis) {
    const Index coordinate = Axis(view.shape, axis);
    if (coordinate == 0) continue;
    const auto stride = StrideOf(view.indices[*source.adjacent], VariableOf(coordinate)->name);
    if (stride && *stride == 1) layout.adjacent = axis;
  }
  return layout;
}

Layout LayoutOfBuffer(const Node& node, const Target& target) {
  Layout layout{.elements = target.Typical(Product(node.shape))};
  for (size_t axis = 0; axis < node.shape.size(); ++axis)
    if (node.shape[axis] != 1) layout.adjacent = axis;
  return layout;
}

}  // namespace

std::optional<size_t> AdjacentAxis(const Graph& graph, NodeId id, const Target& target) {
  std::vector<Layout> layouts(id + 1);
  for (NodeId at = 0; at <= id; ++at) {
    const Node& node = graph[at];
    const bool is_inlined = node.kind == Node::Kind::kBranch ||
                            (node.kind == Node::Kind::kPointwise && node.name != "copy");
    if (node.kind == Node::Kind::kView) {
      layouts[at] = LayoutOfView(node, layouts[node.operands[0]]);
    } else if (is_inlined) {
      for (const NodeId operand : node.operands)
        if (layouts[operand].elements > layouts[at].elements) layouts[at] = layouts[operand];
    } else if (node.kind == Node::Kind::kInput || !node.operands.empty()) {
      layouts[at] = LayoutOfBuffer(node, target);
    }
  }
  return layouts[id].adjacent;
}

std::vector<size_t> MovedAxis(size_t rank, size_t from, size_t to) {
  std::vector<size_t> order(rank);
  std::iota(order.begin(), order.end(), size_t{0});
  order.erase(order.begin() + static_cast<std::ptrdiff_t>(from));
  order.insert(order.begin() + static_cast<std::ptrdiff_t>(to), from);
  return order;
}

NodeId StoredWithAxisLast(Graph& graph, NodeId id, size_t axis) {
  const size_t rank = graph[id].shape.size();
  const NodeId moved = graph.Permute(id, MovedAxis(rank, axis, rank - 1));
  return graph.Permute(graph.Pointwise("copy", {moved}), MovedAxis(rank, rank - 1, axis));
}

Graph ReduceInMemoryOrder(const Graph& graph, const Target& target) {
  return Transform(graph, [&](Graph& into, const Node& node, NodeId) -> std::optional<NodeId> {
    // An index is row-major over the reduced axes, so their order must stay.
    if (node.kind != Node::Kind::kReduce || node.axes.size() < 2 || node.name.starts_with("arg") ||
        IsWindow(into, node))
      return std::nullopt;
    const auto adjacent = AdjacentAxis(into, node.operands[0], target);
    if (!adjacent || *adjacent == node.axes.back() ||
        !std::ranges::binary_search(node.axes, *adjacent))
      return std::nullopt;
    Node reordered = node;
    std::vector<size_t> order(into[node.operands[0]].shape.size());
    std::iota(order.begin(), order.end(), size_t{0});
    for (auto axis = std::ranges::find(node.axes, *adjacent); axis + 1 != node.axes.end(); ++axis)
      std::swap(order[axis[0]], order[axis[1]]);
    reordered.operands[0] = into.Permute(node.operands[0], order);
    return into.Add(std::move(reordered));
  });
}

}  // namespace warpsmith::fusion
