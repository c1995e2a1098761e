#include <fmt/format.h>

#include "tools/synthesis/operators.h"

namespace warpsmith::synthesis {
namespace {

// Adds a bias to half of the operators whose values it would not hide. Returns its name or "None".
std::string DrawBias(GraphBuilder& builder, const Extent& outputs, TypedOperator& product,
                     ValueRange& range) {
  if (range.rms < 0.1 || range.rms > 4 || builder.random().Chance(0.5)) return "None";
  product.parameters.push_back(builder.AddUniformInput("bias", {outputs}, -0.5, 0.5));
  const bool reduced = range.reduced;
  range = SumRange(range, UniformRange(-0.5, 0.5));
  range.reduced = reduced;
  return builder.Name(product.parameters.back());
}

}  // namespace

bool DrawProduct(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  const Extent inner = x.shape.back();
  if (x.shape.size() < 2 || !inner.inner()) return false;
  if (builder.HeadIsChannelsFirst() && !builder.random().Chance(0.1)) return false;
  const bool matrix = x.shape.size() == 2;
  std::string name = builder.Pick({"linear", "linear", "linear", "matmul", "matmul", "bmm", "mv"});
  if ((name == "bmm" && x.shape.size() != 3) || (name == "mv" && !matrix)) return false;
  TypedOperator product{.name = name, .family = "matmul", .contracted = {inner}};
  ValueRange range = WeightedSumRange(x.range);
  Shape shape(x.shape.begin(), x.shape.end() - 1), weight = {inner};
  if (name != "mv") {
    shape.push_back(builder.AddDimension(
        {.name = "out_features",
         .gpu = matrix ? builder.Pick({512, 1024, 2048}) : builder.Pick({128, 256, 512}),
         .host = matrix ? builder.Pick({48, 64}) : builder.Pick({24, 32})}));
    weight.insert(name == "linear" ? weight.begin() : weight.end(), shape.back());
    if (name == "bmm") weight.insert(weight.begin(), shape[0]);
  }
  product.parameters = {builder.AddUniformInput("weight", weight, -1, 1, {inner})};
  std::string arguments = x.name + ", " + builder.Name(product.parameters[0]);
  if (name == "linear") arguments += ", " + DrawBias(builder, shape.back(), product, range);
  product.expression = fmt::format("torch.{}({})", name == "mv" ? "matmul" : name, arguments);
  builder.Apply(product, shape, range);
  return true;
}

bool DrawConvolution(GraphBuilder& builder) {
  const TypedTensor x = builder.head();
  if (!builder.HeadIsChannelsFirst()) return false;
  const size_t axes = x.shape.size() - 2;
  const bool transposed = builder.random().Chance(0.25);
  const bool depthwise = !transposed && builder.random().Chance(0.2);
  const int64_t kernel = builder.Pick({1, 3, 3, 3, 5});
  if ((kernel == 1 && (transposed || depthwise)) || (kernel == 5 && axes == 3)) return false;
  const int64_t stride = kernel == 1 || (transposed && axes == 3) ? 1 : builder.Pick({1, 1, 2});
  const int64_t padding = builder.random().Chance(0.7) ? kernel / 2 : 0;

  Shape shape = x.shape;
  for (size_t axis = 2; axis < shape.size(); ++axis) {
    Extent& length = shape[axis];
    if (builder.GpuLength(length) < 12 || (transposed && length.divisor != 1)) return false;
    length = transposed ? Extent{length.dimension, length.scale * stride,
                                 (length.offset - 1) * stride - 2 * padding + kernel}
                        : length.Windows(kernel, stride, padding);
  }
  if (!depthwise)
    shape[1] = builder.AddDimension(
        {.name = "out_channels", .gpu = builder.Pick({32, 64, 128}), .host = 8, .channels = true});

  Shape weight = {shape[1], depthwise ? Extent::Fixed(1) : x.shape[1]};
  if (transposed) std::swap(weight[0], weight[1]);
  weight.resize(x.shape.size(), Extent::Fixed(kernel));
  int64_t taps = 1, strides = 1;
  for (size_t axis = 0; axis < axes; ++axis) {
    taps *= kernel;
    strides *= stride;
  }
  // With a stride, each result of a transposed convolution meets only a part of the kernel.
  Shape contracted = {Extent::Fixed(transposed ? (taps + strides - 1) / strides : taps)};
  if (!depthwise) contracted.push_back(x.shape[1]);

  TypedOperator convolution{.name = fmt::format("conv{}{}d", transposed ? "_transpose" : "", axes),
                            .family = "convolution",
                            .contracted = contracted};
  convolution.parameters = {builder.AddUniformInput("weight", weight, -1, 1, contracted)};
  ValueRange range = WeightedSumRange(x.range);
  const std::string bias = DrawBias(builder, shape[1], convolution, range);
  const std::string groups =
      depthwise ? fmt::format(", {}, {}", RepeatedList(1, axes), builder.LengthArgument(shape[1]))
                : "";
  convolution.expression =
      fmt::format("torch.{}({}, {}, {}, {}, {}{})", convolution.name, x.name,
                  builder.Name(convolution.parameters[0]), bias, RepeatedList(stride, axes),
                  RepeatedList(padding, axes), groups);
  builder.Apply(convolution, shape, range);
  return true;
}

}  // namespace warpsmith::synthesis
