#include "tools/synthesis/graph_builder.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace warpsmith::synthesis {

std::optional<size_t> GraphBuilder::PickInnerAxis() const {
  const Shape& shape = graph_.tensors[head_].shape;
  std::vector<size_t> axes;
  for (size_t axis = 0; axis < shape.size(); ++axis)
    if (shape[axis].inner()) axes.push_back(axis);
  if (axes.empty()) return std::nullopt;
  if (random_->Chance(0.4)) return HeadIsChannelsFirst() ? axes.front() : axes.back();
  return axes[random_->Below(axes.size())];
}

bool GraphBuilder::HeadIsChannelsFirst() const {
  const Shape& shape = graph_.tensors[head_].shape;
  return shape.size() >= 3 && shape[0].batch() &&
         std::all_of(shape.begin() + 1, shape.end(), [](const Extent& e) { return e.inner(); }) &&
         graph_.dimensions[shape[1].dimension].channels;
}

int64_t GraphBuilder::GpuLength(const Extent& extent) const {
  Sizes sizes;
  for (const Dimension& dimension : graph_.dimensions) sizes.push_back(dimension.gpu);
  return std::max<int64_t>(1, extent.At(sizes));
}

std::string GraphBuilder::LengthArgument(const Extent& extent) {
  if (!extent.fixed()) DimensionOf(extent).in_reference = true;
  return graph_.Text(extent, "//");
}

Dimension& GraphBuilder::DimensionOf(const Extent& extent) {
  return graph_.dimensions[extent.dimension];
}

std::string GraphBuilder::UnusedName(const std::string& name) const {
  std::string unused = name;
  const auto has_it = [&](const auto& named) { return named.name == unused; };
  for (int number = 2; std::ranges::any_of(graph_.dimensions, has_it) ||
                       std::ranges::any_of(graph_.tensors, has_it);
       ++number)
    unused = name + std::to_string(number);
  return unused;
}

Extent GraphBuilder::AddDimension(Dimension dimension) {
  dimension.name = UnusedName(dimension.name);
  graph_.dimensions.push_back(std::move(dimension));
  return {graph_.dimensions.size() - 1};
}

size_t GraphBuilder::AddNormalInput(const std::string& name, Shape shape) {
  graph_.tensors.push_back({UnusedName(name), std::move(shape), {}, "normal"});
  return graph_.tensors.size() - 1;
}

size_t GraphBuilder::AddUniformInput(const std::string& name, Shape shape, double low, double high,
                                     const Shape& fan) {
  std::vector<std::string> factors;
  for (const Extent& extent : fan) {
    if (extent == Extent::Fixed(1) && fan.size() > 1) continue;
    const bool bare = extent.fixed() || extent.plain() || fan.size() == 1;
    factors.push_back(bare ? graph_.Text(extent) : "(" + graph_.Text(extent) + ")");
  }
  std::string init = fmt::format("{{kind: uniform, low: {}, high: {}", low, high);
  if (!fan.empty()) init += fmt::format(", fan: {}", fmt::join(factors, " * "));
  graph_.tensors.push_back(
      {UnusedName(name), std::move(shape), UniformRange(low, high), init + "}"});
  return graph_.tensors.size() - 1;
}

void GraphBuilder::Apply(TypedOperator applied, Shape shape, const ValueRange& range) {
  applied.operands.insert(applied.operands.begin(), head_);
  applied.result = head_ = graph_.tensors.size();
  graph_.operators.push_back(std::move(applied));
  graph_.tensors.push_back(
      {fmt::format("t{}", graph_.operators.size()), std::move(shape), range, ""});
}

std::string FloatLiteral(double value) {
  const std::string text = fmt::format("{}", value);
  return text.find_first_of(".e") == std::string::npos ? text + ".0" : text;
}

std::string RepeatedList(int64_t value, size_t count) {
  return fmt::format("[{}]", fmt::join(std::vector<int64_t>(count, value), ", "));
}

}  // namespace warpsmith::synthesis
