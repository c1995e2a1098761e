#include "generator/fusion/direct_products.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "common/model/tasks/plan.h"
#include "generator/fusion/layouts.h"
#include "generator/fusion/operations.h"

namespace warpsmith::fusion {
namespace {

std::vector<size_t> TrailingAxes(size_t rank, size_t count) {
  std::vector<size_t> axes(count);
  std::iota(axes.begin(), axes.end(), rank - count);
  return axes;
}

NodeId SumOfProducts(Graph& graph, NodeId a, NodeId b, size_t reduced) {
  const Dtype dtype = graph[a].dtype;
  const NodeId product = graph.Pointwise(
      "mul", {graph.Cast(a, ComputeType(dtype)), graph.Cast(b, ComputeType(dtype))});
  return graph.Cast(graph.Reduce("sum", product, TrailingAxes(graph[a].shape.size(), reduced)),
                    dtype);
}

// One spatial axis of a convolution's term.
struct Tap {
  Index in_weight;
  Index in_input;
  std::vector<Index> inside;  // The term is zero unless all of these are non-negative.
};

bool SkipsTaps(const Node& convolution, size_t axis) {
  return IsTransposed(convolution.op) && convolution.convolution.dilation[axis] == 1;
}

// The output's coordinate is `period * stride + offset`, and `step` counts the visited taps.
Tap TapOf(const Graph& graph, const Node& convolution, size_t axis, const Index& period,
          const Index& offset, const Index& step) {
  const Convolution& by = convolution.convolution;
  const int64_t stride = by.stride[axis];
  const int64_t padding = by.padding[axis];
  const Index& length = graph[convolution.operands[0]].shape[axis + 2];
  if (SkipsTaps(convolution, axis)) {
    const Index& taps = graph[convolution.operands[1]].shape[axis + 2];
    const Index tap = (offset + padding) % stride + step * stride;
    const Index at = period + (offset + padding) / stride - step;
    if (DivideExactly(taps, stride)) return {tap, at, {at, length - 1 - at}};
    return {Min(tap, taps - 1), at, {taps - 1 - tap, at, length - 1 - at}};
  }
  if (IsTransposed(convolution.op)) {
    const Index spread = offset + padding - step * by.dilation[axis];
    return {step, spread / stride, {spread, 0 - spread % stride, length - 1 - spread / stride}};
  }
  const Index at = offset * stride + step * by.dilation[axis] - padding;
  return {step, at, padding > 0 ? std::vector{at, length - 1 - at} : std::vector<Index>{}};
}

}  // namespace

NodeId MatmulAsReduction(Graph& graph, const Node& product) {
  Shape shape = product.shape;
  shape.push_back(graph[product.operands[0]].shape.back());
  const std::vector<Index> axes = Axes(shape);
  const size_t m = shape.size() - 3;
  std::vector<Index> in_a(axes.begin(), axes.begin() + static_cast<std::ptrdiff_t>(m));
  std::vector<Index> in_b = in_a;
  in_a.insert(in_a.end(), {axes[m], axes[m + 2]});
  in_b.insert(in_b.end(), {axes[m + 2], axes[m + 1]});
  const NodeId a = graph.View(product.operands[0], shape, in_a);
  return SumOfProducts(graph, a, graph.View(product.operands[1], shape, in_b), 1);
}

NodeId ConvolutionAsReduction(Graph& graph, const Node& convolution, ResultOrder order) {
  const Shape input = graph[convolution.operands[0]].shape;
  const Shape weight = graph[convolution.operands[1]].shape;
  const Convolution& by = convolution.convolution;
  const bool transposed = IsTransposed(convolution.op);
  const size_t spatial = input.size() - 2;
  const int64_t last_stride = by.stride.back();
  const bool by_phase =
      order == ResultOrder::kByPhase && SkipsTaps(convolution, spatial - 1) && last_stride > 1;
  const Index groups = convolution.indices.empty() ? by.groups : convolution.indices[0];
  const Index inputs_per_group = transposed ? input[1] / groups : weight[1];
  const Index outputs_per_group = transposed ? weight[1] : weight[0] / groups;
  Shape shape = convolution.shape;
  if (by_phase) {
    shape.back() = last_stride;
    shape.push_back(AsSize(CeilDiv(convolution.shape.back(), last_stride)));
  }
  const size_t rank = shape.size();
  shape.push_back(AsSize(inputs_per_group));
  for (size_t i = 0; i < spatial; ++i)
    shape.push_back(SkipsTaps(convolution, i) ? AsSize(CeilDiv(weight[i + 2], by.stride[i]))
                                              : weight[i + 2]);
  const std::vector<Index> axes = Axes(shape);
  // A depthwise convolution's `groups` may be a dimension, so its shapes tell it apart.
  const bool depthwise = !transposed && weight[1] == 1 && weight[0] == input[1];
  const Index group = depthwise ? axes[1] : (by.groups == 1 ? 0 : axes[1] / outputs_per_group);
  const Index channel = group * inputs_per_group + axes[rank];
  std::vector<Index> in_input = {axes[0], channel};
  std::vector<Index> in_weight = {axes[1], axes[rank]};
  if (transposed) in_weight = {channel, by.groups == 1 ? axes[1] : axes[1] % outputs_per_group};
  std::vector<Index> inside;
  for (size_t i = 0; i < spatial; ++i) {
    const Index period = by_phase && i + 1 == spatial ? axes[rank - 1] : 0;
    const Tap tap = TapOf(graph, convolution, i, period, axes[2 + i], axes[rank + 1 + i]);
    in_weight.push_back(tap.in_weight);
    in_input.push_back(tap.in_input);
    inside.insert(inside.end(), tap.inside.begin(), tap.inside.end());
  }
  const NodeId window = graph.View(convolution.operands[0], shape, in_input);
  const NodeId padded = graph.Branch(inside, window, graph.Constant(0, convolution.dtype, shape));
  if (order == ResultOrder::kChannelsLast) {
    // The weights are packed too, so that adjacent results read adjacent ones.
    const NodeId packed = StoredWithAxisLast(graph, convolution.operands[1], transposed ? 1 : 0);
    const std::vector<size_t> moved = MovedAxis(shape.size(), 1, rank - 1);
    const NodeId inputs = graph.Permute(padded, moved);
    const NodeId weights = graph.Permute(graph.View(packed, shape, in_weight), moved);
    return graph.Permute(SumOfProducts(graph, inputs, weights, spatial + 1),
                         MovedAxis(rank, rank - 1, 1));
  }
  const NodeId sums = SumOfProducts(
      graph, padded, graph.View(convolution.operands[1], shape, in_weight), spatial + 1);
  if (!by_phase) return sums;
  std::vector<Index> interleaved = Axes(convolution.shape);
  const Index last = interleaved.back();
  interleaved.back() = last % last_stride;
  interleaved.push_back(last / last_stride);
  return graph.View(graph.Pointwise("copy", {sums}), convolution.shape, interleaved);
}

}  // namespace warpsmith::fusion
