#include <fmt/format.h>

#include <algorithm>

#include "tools/synthesis/operators.h"

namespace warpsmith::synthesis {
namespace {

constexpr int64_t kNormGroups = 4;
// Statistics of fewer elements than this are ill conditioned.
constexpr int64_t kFewestNormalized = 7;

// `arguments` is a format for what follows the tensor. {0} is the weight, and {1} is the bias.
void ApplyNorm(GraphBuilder& builder, const std::string& name, const Extent& features,
               const std::string& arguments) {
  const TypedTensor x = builder.head();
  TypedOperator norm{.name = name, .family = "norm"};
  norm.parameters = {builder.AddUniformInput("gamma", {features}, 0.5, 1.5)};
  if (name != "rms_norm")
    norm.parameters.push_back(builder.AddUniformInput("beta", {features}, -0.5, 0.5));
  norm.expression =
      fmt::format("torch.{}({}, {})", name, x.name,
                  fmt::format(fmt::runtime(arguments), builder.Name(norm.parameters[0]),
                              builder.Name(norm.parameters.back())));
  ValueRange range{.heavy_tail = x.range.heavy_tail};
  if (name == "rms_norm" && x.range.low >= 0) range.low = 0;
  if (name == "rms_norm" && x.range.high <= 0) range.high = 0;
  builder.Apply(norm, x.shape, range);
}

void RaiseMinimum(Dimension& dimension, int64_t minimum) {
  dimension.minimum = std::max(dimension.minimum, minimum);
}

}  // namespace

bool DrawNorm(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  // Epsilon dominates the variance of tiny values, and statistics have too little variance.
  if (x.range.reduced || x.range.rms < 0.02) return false;
  const std::string name = builder.Pick(
      {"layer_norm", "layer_norm", "rms_norm", "group_norm", "batch_norm", "instance_norm"});
  if (name == "layer_norm" || name == "rms_norm") {
    const Extent features = x.shape.back();
    if (!features.inner()) return false;
    RaiseMinimum(builder.DimensionOf(features), kFewestNormalized * features.divisor);
    const char* affine = name == "rms_norm" ? "{0}" : "{0}, {1}";
    ApplyNorm(builder, name, features,
              fmt::format("[{}], {}, 1e-05", builder.LengthArgument(features), affine));
    return true;
  }
  const bool matrix = x.shape.size() == 2 && x.shape[0].batch() && x.shape[1].inner();
  if (!builder.HeadIsChannelsFirst() && (!matrix || name == "instance_norm")) return false;
  const Extent channels = x.shape[1];
  if (name == "group_norm") {
    if (!channels.plain()) return false;
    builder.DimensionOf(channels).multiple = kNormGroups;
    RaiseMinimum(builder.DimensionOf(channels), kNormGroups * (matrix ? kFewestNormalized : 2));
    ApplyNorm(builder, name, channels, std::to_string(kNormGroups) + ", {0}, {1}, 1e-05");
    return true;
  }
  if (matrix) RaiseMinimum(builder.DimensionOf(x.shape[0]), kFewestNormalized);
  ApplyNorm(builder, name, channels, "{0}, {1}, None, None, True, 0.1, 1e-05, True");
  return true;
}

}  // namespace warpsmith::synthesis
