// Lowers the operations that read each result element from a computed position of one operand.
#include <algorithm>
#include <utility>

#include "generator/aten/call.h"

namespace warpsmith::aten {
namespace {

using Coordinates = std::vector<Index>;

// `locate` gets the operand's shape and the result's coordinates, and turns the latter into the
// operand's coordinates.
auto ViewBy(void (*locate)(Call&, const Shape&, Coordinates&)) {
  return [locate](Call& call) -> Nodes {
    const NodeId operand = call.Tensor("self");
    const Shape from = call.ShapeOf(operand);
    Coordinates at;
    if (!from.empty()) {
      at = fusion::Axes(call.shape());
      locate(call, from, at);
    }
    return {call.graph().View(operand, call.shape(), at)};
  };
}

void LocatePermuted(Call& call, const Shape& from, Coordinates& at) {
  const Coordinates result = at;
  for (size_t i = 0; i < from.size(); ++i)
    at[Call::AxisOf(call["dims"].items.at(i), from.size())] = result[i];
}

void LocateSliced(Call& call, const Shape& from, Coordinates& at) {
  Index& position = at[Call::AxisOf(call["dim"], from.size())];
  position = call["start"].integer + position * call["step"].integer;
}

void LocateSelected(Call& call, const Shape& from, Coordinates& at) {
  const auto axis = static_cast<ptrdiff_t>(Call::AxisOf(call["dim"], from.size()));
  at.insert(at.begin() + axis, call["index"].integer);
}

void LocateFlipped(Call& call, const Shape& from, Coordinates& at) {
  for (const Argument& dim : call["dims"].items) {
    const size_t axis = Call::AxisOf(dim, from.size());
    at[axis] = from[axis] - 1 - at[axis];
  }
}

void LocateRepeated(Call& /*call*/, const Shape& from, Coordinates& at) {
  at.erase(at.begin(), at.end() - static_cast<ptrdiff_t>(from.size()));
  for (size_t i = 0; i < from.size(); ++i) at[i] = at[i] % from[i];
}

void LocateUnfolded(Call& call, const Shape& from, Coordinates& at) {
  Index& position = at[Call::AxisOf(call["dimension"], from.size())];
  position = position * call["step"].integer + at.back();
  at.pop_back();
}

void LocateOnDiagonal(Call& call, const Shape& from, Coordinates& at) {
  const size_t rows = Call::AxisOf(call["dim1"], from.size());
  const size_t columns = Call::AxisOf(call["dim2"], from.size());
  const int64_t offset = call.Constant(call["offset"]);
  const Coordinates result = std::exchange(at, {});
  for (size_t axis = 0, next = 0; axis < from.size(); ++axis) {
    if (axis == rows || axis == columns)
      at.push_back(result.back() + std::max<int64_t>(axis == rows ? -offset : offset, 0));
    else
      at.push_back(result[next++]);
  }
}

// The tracer has checked that the operand is contiguous.
void LocateStrided(Call& call, const Shape& from, Coordinates& at) {
  Index offset = call["storage_offset"].integer;
  for (size_t i = 0; i < at.size(); ++i)
    offset = offset + at[i] * call["stride"].items.at(i).integer;
  at = fusion::Delinearize(offset, from);
}

Nodes LowerReshape(Call& call) {
  const NodeId operand = call.Tensor("self");
  if (!call.AlwaysEqual(fusion::Product(call.ShapeOf(operand)), fusion::Product(call.shape())))
    return call.Refuse("with a shape that fits only some of the cases");
  return {call.graph().Reshape(operand, call.shape())};
}

Nodes LowerExpand(Call& call) { return {call.Expand(call.Tensor("self"), call.shape())}; }

}  // namespace

Lowerings ViewLowerings() {
  return {{"reshape", LowerReshape},
          {"expand", LowerExpand},
          {"permute", ViewBy(LocatePermuted)},
          {"slice", ViewBy(LocateSliced)},
          {"select", ViewBy(LocateSelected)},
          {"flip", ViewBy(LocateFlipped)},
          {"repeat", ViewBy(LocateRepeated)},
          {"unfold", ViewBy(LocateUnfolded)},
          {"diagonal", ViewBy(LocateOnDiagonal)},
          {"as_strided", ViewBy(LocateStrided)}};
}

}  // namespace warpsmith::aten
