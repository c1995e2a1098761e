#include <algorithm>
#include <cmath>
#include <limits>
#include <map>

#include "common/model/tensors/dtype.h"
#include "generator/fusion/algebra/algebra.h"
#include "generator/fusion/algebra/rewrite_passes.h"

namespace warpsmith::fusion {
namespace {

// A value `base * scale + offset` that the graph computes in `operations` steps. A constant has a
// scale of 0 and no base.
struct ConstantAffine {
  std::optional<NodeId> base;
  double scale = 1;
  double offset = 0;
  int operations = 0;

  [[nodiscard]] int LeastOperations() const {
    return scale == 0 ? 0 : static_cast<int>(scale != 1) + static_cast<int>(offset != 0);
  }
};

bool FitsFloat32(double value) {
  return value == 0 || (std::abs(value) >= std::numeric_limits<float>::min() &&
                        std::abs(value) <= std::numeric_limits<float>::max());
}

std::optional<ConstantAffine> Compose(const std::string& operation, const ConstantAffine& a,
                                      const ConstantAffine& b) {
  const int operations = std::max(a.operations, b.operations) + 1;
  if (operation == "add" || operation == "sub") {
    if (a.base && b.base && a.base != b.base) return std::nullopt;
    const double sign = operation == "add" ? 1 : -1;
    return ConstantAffine{a.base ? a.base : b.base, a.scale + sign * b.scale,
                          a.offset + sign * b.offset, operations};
  }
  if (operation == "mul" && !a.base && b.base) return Compose(operation, b, a);
  // A product with zero stays, because it propagates NaNs.
  if ((operation != "mul" && operation != "div") || b.base || b.offset == 0) return std::nullopt;
  const double factor = operation == "mul" ? b.offset : 1 / b.offset;
  return ConstantAffine{a.base, a.scale * factor, a.offset * factor, operations};
}

class ConstantFolder {
 public:
  std::optional<NodeId> Replace(Graph& graph, const Node& node) {
    if (node.kind == Node::Kind::kReduce) return WithoutReduction(graph, node);
    if (node.kind != Node::Kind::kPointwise || !IsFloating(node.dtype)) return std::nullopt;
    const ConstantAffine first = FormOf(graph, node.operands[0]);
    std::optional<ConstantAffine> form;
    if (node.name == "neg") form = Compose("mul", first, {std::nullopt, 0, -1});
    if (node.operands.size() == 2)
      form = Compose(node.name, first, FormOf(graph, node.operands[1]));
    if (!form || !FitsFloat32(form->scale) || !FitsFloat32(form->offset)) return std::nullopt;
    const bool shorter = form->LeastOperations() < form->operations;
    const NodeId id = shorter ? Build(graph, *form, node) : graph.Add(node);
    changed_ |= shorter;
    form->operations = std::min(form->operations, form->LeastOperations());
    if (form->scale != 0 && form->base != id) forms_[id] = *form;
    return id;
  }

  [[nodiscard]] bool changed() const { return changed_; }

 private:
  [[nodiscard]] ConstantAffine FormOf(const Graph& graph, NodeId id) const {
    if (const std::optional<double> value = ConstantOf(graph, id)) return {std::nullopt, 0, *value};
    const auto known = forms_.find(id);
    return known == forms_.end() ? ConstantAffine{id} : known->second;
  }

  static NodeId Build(Graph& graph, const ConstantAffine& form, const Node& node) {
    const auto constant = [&](double value) {
      return graph.Constant(value, node.dtype, node.shape);
    };
    if (!form.base || form.scale == 0) return constant(form.offset);
    NodeId id = *form.base;
    if (form.scale != 1) id = graph.Pointwise("mul", {id, constant(form.scale)});
    return form.offset == 0 ? id : graph.Pointwise("add", {id, constant(form.offset)});
  }

  std::optional<NodeId> WithoutReduction(Graph& graph, const Node& node) {
    const NodeId operand = node.operands[0];
    if (std::ranges::any_of(node.axes, [&](size_t i) { return graph[operand].shape[i] != 1; }))
      return std::nullopt;
    changed_ = true;
    if (node.name.starts_with("arg")) return graph.Constant(0, node.dtype, node.shape);
    std::vector<Index> indices = Axes(node.shape);
    for (const size_t axis : node.axes)
      indices.insert(indices.begin() + static_cast<ptrdiff_t>(axis), 0);
    return graph.View(operand, node.shape, indices);
  }

  std::map<NodeId, ConstantAffine> forms_;
  bool changed_ = false;
};

}  // namespace

Graph FoldConstants(const Graph& graph, Choices& choices) {
  ConstantFolder folder;
  const Graph folded = Transform(
      graph, [&](Graph& copy, const Node& node, NodeId) { return folder.Replace(copy, node); });
  const bool apply =
      folder.changed() && choices.PickFlag(choices.NextScope("fold_constants") + ".apply", true);
  return apply ? folded : graph;
}

}  // namespace warpsmith::fusion
