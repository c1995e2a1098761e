#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tools/synthesis/operators.h"

namespace warpsmith::synthesis {

bool DrawLayout(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  const auto axis = builder.PickInnerAxis();
  if (!axis) return false;
  const std::string name = builder.Pick({"transpose", "transpose", "transpose", "flip", "roll",
                                         "slice", "cat", "constant_pad_nd", "tril", "triu"});
  TypedOperator layout{.name = name, .family = "layout"};
  Shape shape = x.shape;
  ValueRange range = x.range;
  std::string arguments = x.name;
  if (name == "transpose") {
    // The batch axis moves only in a matrix.
    if (*axis == 0 || shape[*axis - 1].fixed() || (shape[*axis - 1].batch() && shape.size() > 2))
      return false;
    std::swap(shape[*axis - 1], shape[*axis]);
    arguments += fmt::format(", {}, {}", *axis - 1, *axis);
    layout.view = true;
  } else if (name == "flip") {
    arguments += fmt::format(", [{}]", *axis);
  } else if (name == "roll") {
    arguments += fmt::format(", [{}], [{}]", builder.Pick({-1, 1, 3}), *axis);
  } else if (name == "slice") {
    shape[*axis] = shape[*axis].Windows(1, 2, 0);
    arguments += fmt::format(", {}, 0, None, 2", *axis);
    layout.view = layout.skips_elements = true;
  } else if (name == "cat") {
    if (shape[*axis].divisor != 1 || !range.moderate() || range.reduced) return false;
    layout.operands = {builder.AddNormalInput("y", shape)};
    shape[*axis].scale *= 2;
    shape[*axis].offset *= 2;
    range = UnionRange(range, {});
    arguments = fmt::format("[{}, {}], {}", x.name, builder.Name(layout.operands[0]), *axis);
  } else if (name == "constant_pad_nd") {
    if (!shape.back().inner()) return false;
    const int64_t padding = builder.Pick({1, 2});
    shape.back() = shape.back().Windows(1, 1, padding);
    range = RangeWithZeros(range);
    arguments += fmt::format(", {}, 0.0", RepeatedList(padding, 2));
  } else {
    if (shape.size() < 3 || !shape.back().inner() || !shape[shape.size() - 2].inner()) return false;
    // A triangle of a long, narrow matrix is nearly all of it, or nearly nothing.
    const int64_t rows = builder.GpuLength(shape[shape.size() - 2]);
    const int64_t columns = builder.GpuLength(shape.back());
    if (rows > 2 * columns || columns > 2 * rows) return false;
    range = RangeWithZeros(range);
    layout.triangular = layout.skips_elements = true;
  }
  layout.expression = fmt::format("torch.{}({})", name, arguments);
  builder.Apply(layout, shape, range);
  return true;
}

bool DrawPooling(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  if (x.shape.size() < 2) return false;
  const size_t axes = std::max<size_t>(x.shape.size(), 3) - 2;
  const int64_t kernel = builder.Pick({2, 2, 3});
  const int64_t stride = kernel == 2 ? 2 : builder.Pick({1, 2});
  const int64_t padding = kernel == 2 ? 0 : 1;
  Shape shape = x.shape;
  for (size_t axis = shape.size() - axes; axis < shape.size(); ++axis) {
    if (!shape[axis].inner() || builder.GpuLength(shape[axis]) < 16) return false;
    shape[axis] = shape[axis].Windows(kernel, stride, padding);
  }
  const bool average = builder.random().Chance(0.5);
  const std::string name = fmt::format("{}_pool{}d", average ? "avg" : "max", axes);
  builder.Apply({.name = name,
                 .family = "pooling",
                 .expression = fmt::format("torch.{}({}, {}, {}, {})", name, x.name,
                                           RepeatedList(kernel, axes), RepeatedList(stride, axes),
                                           RepeatedList(padding, axes))},
                shape, average && padding > 0 ? RangeWithZeros(x.range) : x.range);
  return true;
}

}  // namespace warpsmith::synthesis
