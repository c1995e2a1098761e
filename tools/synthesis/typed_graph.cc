#include "tools/synthesis/typed_graph.h"

#include <fmt/format.h>

#include <cstdlib>

namespace warpsmith::synthesis {

int64_t Extent::At(const Sizes& sizes) const {
  return (scale * sizes[dimension] + offset) / divisor;
}

Extent Extent::Windows(int64_t kernel, int64_t stride, int64_t padding) const {
  return {dimension, scale, offset + (2 * padding - kernel + stride) * divisor, divisor * stride};
}

int64_t ElementCount(const Shape& shape, const Sizes& sizes) {
  int64_t count = 1;
  for (const Extent& extent : shape) count *= extent.At(sizes);
  return count;
}

std::string TypedGraph::Text(const Extent& extent, std::string_view divide) const {
  if (extent.fixed()) return std::to_string(extent.offset / extent.divisor);
  std::string text = dimensions[extent.dimension].name;
  if (extent.scale != 1) text = fmt::format("{} * {}", extent.scale, text);
  if (extent.offset != 0)
    text += fmt::format(" {} {}", extent.offset < 0 ? '-' : '+', std::abs(extent.offset));
  if (extent.divisor == 1) return text;
  if (extent.offset != 0) text = "(" + text + ")";
  return fmt::format("{} {} {}", text, divide, extent.divisor);
}

}  // namespace warpsmith::synthesis
