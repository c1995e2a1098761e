#include "generator/fusion/inliner.h"

#include <fmt/format.h>

#include <algorithm>

#include "generator/fusion/operations.h"
#include "generator/fusion/passes.h"

namespace warpsmith::fusion {
namespace {

// Returns `kept` with `reduced` inserted at the given axes.
std::vector<Index> Interleave(std::vector<Index> kept, const std::vector<Index>& reduced,
                              const std::vector<size_t>& axes) {
  for (size_t i = 0; i < axes.size(); ++i)
    kept.insert(kept.begin() + static_cast<std::ptrdiff_t>(axes[i]), reduced[i]);
  return kept;
}

// Returns null if the index does not use the variable.
const Atom* FindVariable(const Index& index, const std::string& name) {
  for (const Index::Term& term : index.terms()) {
    for (const AtomPtr& atom : term.factors) {
      if (!std::ranges::binary_search(atom->variables, name)) continue;
      if (atom->kind == Atom::Kind::kVariable) return atom.get();
      return FindVariable(atom->a.Uses(name) ? atom->a : atom->b, name);
    }
  }
  return nullptr;
}

}  // namespace

std::vector<Index> RowCoordinates(const Shape& operand, const std::vector<size_t>& axes,
                                  const Index& row, const Index& col) {
  Shape kept;
  Shape reduced;
  for (size_t i = 0; i < operand.size(); ++i)
    (std::ranges::binary_search(axes, i) ? reduced : kept).push_back(operand[i]);
  return Interleave(Delinearize(row, kept), Delinearize(col, reduced), axes);
}

std::vector<Index> AnchorCoordinates(const Graph& graph, const Group& group) {
  const Node& anchor = graph[group.anchor];
  if (group.kind != Group::Kind::kMatmul)
    return RowCoordinates(anchor.shape, anchor.axes, group.Variable("row"),
                          group.Variable(group.kind == Group::Kind::kScan ? "col" : "rank"));
  std::vector<Index> coordinates = {group.Variable("m"), group.Variable("n")};
  if (graph[anchor.operands[0]].shape.size() == 3)
    coordinates.insert(coordinates.begin(), group.Variable("batch"));
  if (anchor.parts > 1) coordinates.push_back(group.Variable("part"));
  return coordinates;
}

Index Inliner::RowLoop(Group& group, const Index& length) {
  for (int i = 0;; ++i) {
    const std::string name = i == 0 ? "col" : fmt::format("col{}", i);
    if (group.extents.try_emplace(name, length).first->second == length)
      return group.Variable(name);
  }
}

ValueId Inliner::At(NodeId id, const std::vector<Index>& coordinates) {
  std::pair<NodeId, std::string> key(id, "");
  for (const Index& coordinate : coordinates) key.second += coordinate.key() + ";";
  if (const auto found = known_.find(key); found != known_.end()) return found->second;
  const bool stored = buffers_->contains(id) && !computed_->contains(id);
  return known_[key] = stored ? Load(id, coordinates) : Compute(id, coordinates);
}

ValueId Inliner::Load(NodeId id, const std::vector<Index>& coordinates) {
  const Node& node = (*graph_)[id];
  return group_->values.Add({.kind = Value::Kind::kLoad,
                             .dtype = ComputeType(node.dtype),
                             .node = id,
                             .indices = {Linearize(coordinates, node.shape)}});
}

ValueId Inliner::Compute(NodeId id, const std::vector<Index>& coordinates) {
  const Node& node = (*graph_)[id];
  Values& values = group_->values;
  Value value{.dtype = ComputeType(node.dtype), .name = node.name};
  switch (node.kind) {
    case Node::Kind::kConstant: value.number = node.value; break;
    case Node::Kind::kScalar: value.kind = Value::Kind::kScalar; break;
    case Node::Kind::kIndex:
      value.kind = Value::Kind::kIndex;
      value.indices = {node.indices[0].Substitute(BindAxes(coordinates))};
      break;
    case Node::Kind::kPointwise:
      value.kind = Value::Kind::kOperation;
      for (const NodeId operand : node.operands) value.operands.push_back(At(operand, coordinates));
      if ((node.name == "cast" || node.name == "copy") &&
          values[value.operands[0]].dtype == value.dtype)
        return value.operands[0];
      break;
    case Node::Kind::kView: return View(node, coordinates);
    case Node::Kind::kBranch: return Branch(node, coordinates);
    case Node::Kind::kReduce:
      if (const auto reduction = RowReduction(id, coordinates)) return *reduction;
      if (const auto window = Window(id, coordinates)) return *window;
      return Load(id, coordinates);
    default: {
      if (group_->kind == Group::Kind::kLoops || id != group_->anchor) return Load(id, coordinates);
      value.kind = Value::Kind::kAnchor;
      value.indices = AnchorCoordinates(*graph_, *group_);
      if (Linearize(coordinates, node.shape) != Linearize(value.indices, node.shape))
        return Load(id, coordinates);
      fused_.insert(id);
    }
  }
  return values.Add(std::move(value));
}

ValueId Inliner::View(const Node& view, const std::vector<Index>& coordinates) {
  auto replacements = BindAxes(coordinates);
  for (size_t i = 1; i < view.operands.size(); ++i) {
    const std::string name = VariableOf(Gathered(i - 1, 2))->name;
    for (const Index& index : view.indices)
      if (const Atom* variable = FindVariable(index, name))
        replacements[name] = Values::AsIndex(At(view.operands[i], coordinates), variable->a);
  }
  std::vector<Index> inner;
  inner.reserve(view.indices.size());
  for (const Index& index : view.indices) inner.push_back(index.Substitute(replacements));
  return At(view.operands[0], inner);
}

ValueId Inliner::Branch(const Node& branch, const std::vector<Index>& coordinates) {
  Value value{.kind = Value::Kind::kBranch, .dtype = ComputeType(branch.dtype)};
  for (const Index& condition : branch.indices) {
    const Index bound = condition.Substitute(BindAxes(coordinates));
    if (bound.constant().value_or(0) < 0) return At(branch.operands[1], coordinates);
    if (!IsNonNegative(bound)) value.indices.push_back(bound);
  }
  if (value.indices.empty()) return At(branch.operands[0], coordinates);
  for (const NodeId operand : branch.operands) value.operands.push_back(At(operand, coordinates));
  return group_->values.Add(std::move(value));
}

std::optional<ValueId> Inliner::RowReduction(NodeId id, const std::vector<Index>& coordinates) {
  const Node& node = (*graph_)[id];
  if (group_->kind != Group::Kind::kLoops || !group_->reduces_rows) return std::nullopt;
  if (node.parts > 1 && !computed_->contains(id)) return std::nullopt;
  const Index row = group_->Variable("row");
  const Index own = node.parts > 1 ? row * node.parts + group_->Variable("part") : row;
  if (Product(node.shape) != group_->extents.at("row") * node.parts ||
      Linearize(coordinates, node.shape) != own)
    return std::nullopt;
  const Index col = RowLoop(*group_, Product(ReducedShape(*graph_, node)));
  const NodeId operand = node.operands[0];
  fused_.insert(id);
  return group_->values.Add(
      {.kind = Value::Kind::kRow,
       .dtype = ComputeType(node.dtype),
       .name = node.name,
       .indices = {row},
       .operands = {At(operand, RowCoordinates((*graph_)[operand].shape, node.axes, row, col))},
       .loops = {col},
       .partial = node.parts > 1});
}

std::optional<ValueId> Inliner::Window(NodeId id, const std::vector<Index>& coordinates) {
  const Node& node = (*graph_)[id];
  if (!IsWindow(*graph_, node)) return std::nullopt;
  // A window that several threads or iterations would compute again goes through a buffer.
  std::set<std::string> variables;
  for (const Index& coordinate : coordinates)
    for (const std::string& name : coordinate.Variables()) variables.insert(name);
  Index evaluations = 1;
  for (const std::string& name : variables) {
    if (Values::IndexedValue(name)) return std::nullopt;
    evaluations = evaluations * group_->extents.at(name);
  }
  if (target_->Typical(evaluations) > target_->Typical(Product(node.shape))) return std::nullopt;

  std::vector<Index> taps;
  for (const Index& size : ReducedShape(*graph_, node)) {
    const std::string name = fmt::format("tap{}_{}", id, taps.size());
    group_->extents[name] = size;
    taps.push_back(group_->Variable(name));
  }
  return group_->values.Add(
      {.kind = Value::Kind::kWindow,
       .dtype = ComputeType(node.dtype),
       .name = node.name,
       .operands = {At(node.operands[0], Interleave(coordinates, taps, node.axes))},
       .loops = taps});
}

}  // namespace warpsmith::fusion
