#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "tools/synthesis/operators.h"

namespace warpsmith::synthesis {
namespace {

// Returns the range of sums of up to `count` elements. Other cases have other counts, so the
// interval keeps only the sign.
ValueRange AccumulatedRange(ValueRange range, double count) {
  const bool one_sign = range.low >= 0 || range.high <= 0;
  range.rms *= one_sign ? count : std::sqrt(count);
  if (range.low < 0) range.low = -kUnbounded;
  if (range.high > 0) range.high = kUnbounded;
  return range;
}

// Returns nothing if the result would be nearly constant at the GPU's sizes, as the maximum of
// many bounded values is.
std::optional<ValueRange> ReducedRange(const std::string& name, ValueRange range, double count) {
  if (name == "sum") return AccumulatedRange(range, count);
  if (name == "mean") {
    range.rms = AccumulatedRange(range, count).rms / count;
  } else if (name == "amax" || name == "amin") {
    if ((name == "amax" ? range.high : -range.low) < 1e3) return std::nullopt;
    range.rms *= std::sqrt(2 * std::log(count + 1));
  } else if (name == "logsumexp") {
    if (!range.moderate() || range.bounded()) return std::nullopt;
    range.rms += std::log(count);
    range.high = kUnbounded;
  } else {
    range = {.low = 0, .rms = name == "var" ? range.rms * range.rms : range.rms};
  }
  return range;
}

}  // namespace

bool DrawReduction(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  const auto axis = builder.PickInnerAxis();
  if (!axis || x.range.reduced) return false;
  std::vector<size_t> axes = {*axis};
  if (builder.HeadIsChannelsFirst() && *axis >= 2 && builder.random().Chance(0.6)) {
    axes.clear();
    for (size_t spatial = 2; spatial < x.shape.size(); ++spatial) axes.push_back(spatial);
  }
  const bool keep = builder.random().Chance(0.55);
  Shape shape, reduced;
  double count = 1;
  for (size_t i = 0; i < x.shape.size(); ++i) {
    const bool reduces = std::ranges::count(axes, i) > 0;
    if (reduces) count *= static_cast<double>(builder.GpuLength(x.shape[i]));
    if (reduces) reduced.push_back(x.shape[i]);
    if (!reduces || keep) shape.push_back(reduces ? Extent::Fixed(1) : x.shape[i]);
  }
  const std::string name = builder.Pick(
      {"sum", "sum", "mean", "mean", "amax", "amax", "amin", "logsumexp", "var", "std"});
  auto range = ReducedRange(name, x.range, count);
  if (!range) return false;
  range->reduced = true;
  const char* unbiased = name == "var" || name == "std" ? ", True" : "";
  builder.Apply(
      {.name = name,
       .family = "reduction",
       .expression = fmt::format("torch.{}({}, [{}]{}, {})", name, x.name, fmt::join(axes, ", "),
                                 unbiased, keep ? "True" : "False"),
       .reduced = reduced},
      shape, *range);
  return true;
}

bool DrawScan(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  const auto axis = builder.PickInnerAxis();
  if (!axis || x.range.reduced) return false;
  ValueRange range =
      AccumulatedRange(x.range, static_cast<double>(builder.GpuLength(x.shape[*axis])));
  range.reduced = true;
  builder.Apply({.name = "cumsum",
                 .family = "scan",
                 .expression = fmt::format("torch.cumsum({}, {})", x.name, *axis),
                 .reduced = {x.shape[*axis]}},
                x.shape, range);
  return true;
}

bool DrawSoftmax(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  const auto axis = builder.PickInnerAxis();
  if (!axis || x.range.reduced || x.range.heavy_tail || x.range.rms < 0.2 || x.range.rms > 2)
    return false;
  const auto count = static_cast<double>(builder.GpuLength(x.shape[*axis]));
  const bool logarithm = builder.random().Chance(0.3);
  const std::string name = logarithm ? "log_softmax" : "softmax";
  const ValueRange range =
      logarithm ? ValueRange{.high = 0, .rms = x.range.rms + std::log(count)}
                : ValueRange{.low = 0, .high = 1, .rms = 1.6 / count, .heavy_tail = true};
  builder.Apply({.name = name,
                 .family = "softmax",
                 .expression = fmt::format("torch.{}({}, {})", name, x.name, *axis),
                 .reduced = {x.shape[*axis]}},
                x.shape, range);
  return true;
}

}  // namespace warpsmith::synthesis
