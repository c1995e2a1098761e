// Lowers the operations that take each region of their result from another operand, as branches.
#include "generator/aten/call.h"

namespace warpsmith::aten {
namespace {

// Returns a view of `part` with the result's shape, in which `at` is the position along `axis`.
NodeId Placed(Call& call, NodeId part, size_t axis, const Index& at) {
  std::vector<Index> indices = fusion::Axes(call.shape());
  indices[axis] = at;
  return call.Convert(call.graph().View(part, call.shape(), indices), call.dtype());
}

Nodes LowerConcatenation(Call& call) {
  const size_t axis = Call::AxisOf(call["dim"], call.shape().size());
  const Index position = fusion::Axis(call.shape(), axis);
  Nodes parts;
  std::vector<Index> ends;
  Index start;
  for (const Argument& item : call["tensors"].items) {
    const Shape shape = call.ShapeOf(call.Tensor(item));
    // PyTorch skips empty vectors among tensors of a higher rank.
    if (shape.size() != call.shape().size() || shape[axis] == 0) continue;
    parts.push_back(Placed(call, call.Tensor(item), axis, position - start));
    start = start + shape[axis];
    ends.push_back(start);
  }
  if (parts.empty()) return {call.Integer(0, call.dtype(), call.shape())};
  NodeId result = parts.back();
  for (size_t i = parts.size() - 1; i-- > 0;)
    result = call.graph().Branch({ends[i] - 1 - position}, parts[i], result);
  return {result};
}

// `pad` lists the amounts before and after each axis, from the last axis on. They may be negative.
Nodes LowerPadding(Call& call) {
  const NodeId operand = call.Tensor("self");
  const Shape from = call.ShapeOf(operand);
  const std::vector<Argument>& amounts = call["pad"].items;
  std::vector<Index> indices = fusion::Axes(call.shape());
  std::vector<Index> inside;
  for (size_t i = 0; 2 * i + 1 < amounts.size(); ++i) {
    const size_t axis = from.size() - 1 - i;
    indices[axis] = indices[axis] - amounts[2 * i].integer;
    inside.push_back(indices[axis]);
    if (!IsNonNegative(0 - amounts[2 * i + 1].integer))
      inside.push_back(from[axis] - 1 - indices[axis]);
  }
  const NodeId view = call.graph().View(operand, call.shape(), indices);
  return {
      call.graph().Branch(inside, view, call.Operand(call["value"], call.dtype(), call.shape()))};
}

Nodes LowerTriangle(Call& call) {
  const Shape& shape = call.shape();
  const Index above = fusion::Axis(shape, shape.size() - 1) -
                      fusion::Axis(shape, shape.size() - 2) - call["diagonal"].integer;
  const NodeId operand = call.Expand(call.Tensor("self"), shape);
  return {call.graph().Branch({call.operation() == "triu" ? above : 0 - above}, operand,
                              call.Like(operand, 0))};
}

Nodes LowerSliceScatter(Call& call) {
  const size_t axis = Call::AxisOf(call["dim"], call.shape().size());
  const NodeId source = call.Tensor("src");
  const Index step = call["step"].integer;
  const Index distance = fusion::Axis(call.shape(), axis) - call["start"].integer;
  const Index last = (call.ShapeOf(source)[axis] - 1) * step;
  const NodeId inside = Placed(call, source, axis, distance / step);
  return {call.graph().Branch({distance, last - distance, 0 - distance % step}, inside,
                              call.Expand(call.Tensor("self"), call.shape()))};
}

Nodes LowerSelectScatter(Call& call) {
  const size_t axis = Call::AxisOf(call["dim"], call.shape().size());
  std::vector<Index> indices = fusion::Axes(call.shape());
  const Index distance = indices[axis] - call["index"].integer;
  indices.erase(indices.begin() + static_cast<ptrdiff_t>(axis));
  const NodeId inside =
      call.Convert(call.graph().View(call.Tensor("src"), call.shape(), indices), call.dtype());
  return {call.graph().Branch({distance, 0 - distance}, inside,
                              call.Expand(call.Tensor("self"), call.shape()))};
}

}  // namespace

Lowerings PiecewiseLowerings() {
  return {{"cat", LowerConcatenation},
          {"constant_pad_nd", LowerPadding},
          {"tril", LowerTriangle},
          {"triu", LowerTriangle},
          {"slice_scatter", LowerSliceScatter},
          {"select_scatter", LowerSelectScatter}};
}

}  // namespace warpsmith::aten
