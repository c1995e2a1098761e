// Lowers the operations that read or write at positions that a tensor holds.
#include <algorithm>

#include "generator/aten/call.h"

namespace warpsmith::aten {
namespace {

// Returns `positions` with the result's shape. It broadcasts to the `rank` axes from `first` on.
NodeId SpreadOverResult(Call& call, NodeId positions, size_t first, size_t rank) {
  const auto begin = static_cast<ptrdiff_t>(first);
  const auto end = static_cast<ptrdiff_t>(first + rank);
  const Shape& shape = call.shape();
  const std::vector<Index> axes = fusion::Axes(shape);
  const NodeId expanded = call.Expand(positions, {shape.begin() + begin, shape.begin() + end});
  return call.graph().View(expanded, shape, {axes.begin() + begin, axes.begin() + end});
}

// Replaces one axis of the operand by the `rank` axes of `positions`.
Nodes SelectAlong(Call& call, NodeId operand, size_t axis, NodeId positions) {
  const Shape from = call.ShapeOf(operand);
  if (from.empty()) return {call.Expand(operand, call.shape())};
  const size_t rank = call.shape().size() + 1 - from.size();
  std::vector<Index> indices;
  for (size_t i = 0; i < from.size(); ++i)
    indices.push_back(i == axis ? fusion::Gathered(0, from[i])
                                : fusion::Axis(call.shape(), i < axis ? i : i + rank - 1));
  const NodeId spread = SpreadOverResult(call, positions, axis, rank);
  return {call.graph().View(operand, call.shape(), indices, {spread})};
}

Nodes LowerIndexSelect(Call& call) {
  const NodeId operand = call.Tensor("self");
  const size_t axis = Call::AxisOf(call["dim"], call.ShapeOf(operand).size());
  return SelectAlong(call, operand, axis, call.Tensor("index"));
}

Nodes LowerEmbedding(Call& call) {
  return SelectAlong(call, call.Tensor("weight"), 0, call.Tensor("indices"));
}

Nodes LowerGather(Call& call) {
  const NodeId operand = call.Tensor("self");
  const Shape from = call.ShapeOf(operand);
  if (from.empty()) return {call.Expand(operand, call.shape())};
  std::vector<Index> indices = fusion::Axes(call.shape());
  indices.resize(from.size());
  const size_t axis = Call::AxisOf(call["dim"], from.size());
  indices[axis] = fusion::Gathered(0, from[axis]);
  const NodeId positions = call.Expand(call.Tensor("index"), call.shape());
  return {call.graph().View(operand, call.shape(), indices, {positions})};
}

NodeId WrapNegative(Call& call, NodeId given, const Index& size) {
  const NodeId position = call.Convert(given, Dtype::kInt64);
  const NodeId negative = call.Apply("lt", {position, call.Like(position, 0)});
  const NodeId length = call.Integer(size, Dtype::kInt64, call.ShapeOf(position));
  return call.Apply("where", {negative, call.Apply("add", {position, length}), position});
}

// The broadcast index tensors replace their axes if these are adjacent, and otherwise come first.
Nodes LowerAdvancedIndex(Call& call) {
  const NodeId operand = call.Tensor("self");
  const Shape from = call.ShapeOf(operand);
  const std::vector<Argument>& given = call["indices"].items;
  std::vector<size_t> indexed;
  for (size_t i = 0; i < given.size(); ++i)
    if (!given[i].is_none()) indexed.push_back(i);
  if (indexed.empty()) return {operand};
  const size_t rank = call.shape().size() + indexed.size() - from.size();
  const size_t first = indexed.back() - indexed.front() < indexed.size() ? indexed.front() : 0;

  std::vector<Index> indices;
  Nodes gathered;
  for (size_t axis = 0, next = 0; axis < from.size(); ++axis) {
    if (!std::ranges::binary_search(indexed, axis)) {
      indices.push_back(fusion::Axis(call.shape(), next < first ? next : next + rank));
      ++next;
      continue;
    }
    NodeId positions = SpreadOverResult(call, call.Tensor(given[axis]), first, rank);
    // Decompositions call _unsafe_index with positions that are never negative.
    if (call.operation() == "index") positions = WrapNegative(call, positions, from[axis]);
    indices.push_back(fusion::Gathered(gathered.size(), from[axis]));
    gathered.push_back(positions);
  }
  return {call.graph().View(operand, call.shape(), indices, gathered)};
}

// Each result element compares its position with the few indices along the axis, so no thread
// writes to a computed address.
Nodes LowerScatter(Call& call) {
  constexpr int64_t kMaxIndices = 16;
  const Shape& shape = call.shape();
  const NodeId positions = call.Tensor("index");
  const Shape covered = call.ShapeOf(positions);
  const size_t axis = Call::AxisOf(call["dim"], shape.size());
  if (shape.empty() || covered.size() != shape.size() ||
      covered[axis].constant().value_or(kMaxIndices + 1) > kMaxIndices)
    return call.Refuse("unless its index has a constant size of at most 16 along the dimension");
  const bool adds = call.operation() == "scatter_add" || call["reduce"].text == "add";
  const bool multiplies = call["reduce"].text == "multiply";

  std::vector<Index> indices = fusion::Axes(shape);
  const NodeId here = call.Integer(indices[axis], call.DtypeOf(positions), shape);
  const NodeId before = call.Expand(call.Tensor("self"), shape);
  NodeId after = before;
  for (int64_t i = 0; i < *covered[axis].constant(); ++i) {
    indices[axis] = i;
    const NodeId hit = call.Apply("eq", {call.graph().View(positions, shape, indices), here});
    NodeId value = call["src"].is_none() ? call.Operand(call["value"], call.dtype(), shape)
                                         : call.graph().View(call.Tensor("src"), shape, indices);
    if (adds || multiplies) value = call.Apply(adds ? "add" : "mul", {after, value});
    after = call.Apply("where", {hit, value, after});
  }
  std::vector<Index> inside;
  for (size_t i = 0; i < shape.size(); ++i)
    if (i != axis) inside.push_back(covered[i] - 1 - indices[i]);
  return {call.graph().Branch(inside, after, before)};
}

// Lowers `x[mask] = number`.
Nodes LowerMaskedStore(Call& call) {
  const std::vector<Argument>& given = call["indices"].items;
  if (given.size() != 1 || given[0].is_none() ||
      call.DtypeOf(call.Tensor(given[0])) != Dtype::kBool ||
      !call.ShapeOf(call.Tensor("values")).empty())
    return call.Refuse("unless it stores one number under a mask");
  const NodeId mask = call.Tensor(given[0]);
  const NodeId selected = SpreadOverResult(call, mask, 0, call.ShapeOf(mask).size());
  const NodeId before = call.Expand(call.Tensor("self"), call.shape());
  NodeId value = call.Operand(call["values"], call.dtype(), call.shape());
  if (call.Flag("accumulate")) value = call.Apply("add", {before, value});
  return {call.Apply("where", {selected, value, before})};
}

}  // namespace

Lowerings IndexingLowerings() {
  return {{"index_select", LowerIndexSelect},
          {"embedding", LowerEmbedding},
          {"gather", LowerGather},
          {"index", LowerAdvancedIndex},
          {"_unsafe_index", LowerAdvancedIndex},
          {"scatter", LowerScatter},
          {"scatter_add", LowerScatter},
          {"index_put", LowerMaskedStore}};
}

}  // namespace warpsmith::aten
