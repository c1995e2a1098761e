#include <algorithm>
#include <array>
#include <numeric>

#include "generator/fusion/algebra/product_sums.h"

namespace warpsmith::fusion {
namespace {

constexpr size_t kFirstSpatialAxis = 2;

bool IsTransposedConvolution(const Node& node) { return node.op >= LibraryOp::kConvTranspose1d; }

int64_t FloorDivide(int64_t a, int64_t b) { return a / b - (a % b < 0 ? 1 : 0); }

// Returns a summed axis of the view that is a term of the product's index `position`, and that
// occurs nowhere else.
std::optional<size_t> SummedTerm(const ProductSum& sum, size_t position) {
  for (size_t axis = 0; axis < sum.shape.size(); ++axis) {
    if (!HasAxis(sum.axes & AxesUsedBy(sum.indices[position]), axis)) continue;
    AxisSet elsewhere = 0;
    for (size_t i = 0; i < sum.indices.size(); ++i)
      elsewhere |= AxesUsedBy(sum.indices[i] - (i == position ? Axis(sum.shape, axis) : 0));
    if (!HasAxis(elsewhere, axis)) return axis;
  }
  return std::nullopt;
}

// Returns the view's axis if the sum covers all of the product's axis `position`.
AxisSet WholeAxis(const ProductSum& sum, size_t position) {
  const std::optional<size_t> axis = SummedTerm(sum, position);
  const bool whole = axis && sum.indices[position] == Axis(sum.shape, *axis) &&
                     sum.shape[*axis] == sum.product.shape[position];
  return whole ? OnlyAxis(*axis) : 0;
}

// Replaces a spatial axis of the input with one sum per tap of the kernel: the sum of the input
// elements that this tap multiplies. `flipped` reverses the order of the taps.
NodeId SumPerTap(Graph& graph, const Node& convolution, NodeId input, size_t axis, bool flipped) {
  const bool transposed = IsTransposedConvolution(convolution);
  const Convolution& by = convolution.convolution;
  const size_t d = axis - kFirstSpatialAxis;
  const Index taps = graph[convolution.operands[1]].shape[axis];
  const Index input_size = graph[input].shape[axis];
  const Index& output_size = convolution.shape[axis];

  Shape shape = graph[input].shape;
  shape[axis] = taps;
  shape.push_back(transposed ? input_size : output_size);
  std::vector<Index> indices = Axes(shape);
  const Index step = indices.back();
  indices.pop_back();
  const Index tap = flipped ? taps - 1 - indices[axis] : indices[axis];
  const Index reached = step * by.stride[d] + tap * by.dilation[d] - by.padding[d];
  indices[axis] = transposed ? step : reached;
  NodeId terms = graph.View(input, shape, indices);
  if (by.padding[d] > 0)
    terms = graph.Branch({reached, (transposed ? output_size : input_size) - 1 - reached}, terms,
                         graph.Constant(0, graph[terms].dtype, shape));
  return graph.Reduce("sum", terms, {shape.size() - 1});
}

// Returns the convolution with one output position as a matrix product of shape [batch, channels].
NodeId AsMatmul(Graph& graph, NodeId input, NodeId weight, bool transposed) {
  const Shape shape = graph[input].shape;
  const Index inner = Product(std::span(shape).subspan(1));
  std::vector<size_t> order(shape.size());
  std::iota(order.begin(), order.end(), 0);
  if (transposed) std::swap(order[0], order[1]);
  weight = graph.Permute(weight, order);
  const Index channels = graph[weight].shape[0];
  const NodeId left = graph.Reshape(input, {shape[0], inner});
  return graph.Matmul(left, graph.Permute(graph.Reshape(weight, {channels, inner}), {1, 0}));
}

std::optional<PartialSum> SumWholeAxes(Algebra& algebra, const ProductSum& sum) {
  Graph& graph = algebra.graph();
  const bool transposed = IsTransposedConvolution(sum.product);
  const Shape kernel = graph[sum.product.operands[1]].shape;
  Node reduced = sum.product;
  Convolution& by = reduced.convolution;
  AxisSet view_axes = by.groups == 1 ? WholeAxis(sum, 1) : 0;
  const AxisSet channels = view_axes == 0 ? 0 : OnlyAxis(transposed ? 1 : 0);
  if (channels != 0) reduced.shape[1] = 1;

  // Without padding, every tap of a transposed convolution multiplies every input element.
  AxisSet independent = 0;
  std::vector<size_t> per_tap;
  bool pointlike = by.groups == 1;
  for (size_t axis = kFirstSpatialAxis; axis < kernel.size(); ++axis) {
    const size_t d = axis - kFirstSpatialAxis;
    const AxisSet whole = WholeAxis(sum, axis);
    const bool cropped = transposed && by.padding[d] > 0;
    const std::optional<int64_t> taps = kernel[axis].constant();
    if (whole == 0 || (cropped && !taps)) {
      pointlike = false;
      continue;
    }
    view_axes |= whole;
    if (transposed && !cropped)
      independent |= OnlyAxis(axis);
    else
      per_tap.push_back(axis);
    reduced.shape[axis] = 1;
    by.stride[d] = by.dilation[d] = 1;
    by.padding[d] = cropped ? taps.value_or(1) - 1 : 0;
    if (d < by.output_padding.size()) by.output_padding[d] = 0;
  }
  if (view_axes == 0) return std::nullopt;

  NodeId input = algebra.Sum(sum.product.operands[0], independent);
  const NodeId weight = algebra.Sum(sum.product.operands[1], independent | channels);
  for (const size_t axis : per_tap)
    input = SumPerTap(graph, sum.product, input, axis, transposed && !pointlike);

  const Shape shape = WithUnitAxes(sum.shape, view_axes);
  std::vector<Index> indices = sum.indices;
  for (Index& index : indices)
    if ((AxesUsedBy(index) & view_axes) != 0) index = 0;
  if (pointlike) {
    indices.resize(2);
    const NodeId product = AsMatmul(graph, input, weight, transposed);
    return PartialSum{graph.View(product, shape, indices), view_axes};
  }
  reduced.operands = {graph.Cast(input, reduced.dtype), graph.Cast(weight, reduced.dtype)};
  return PartialSum{graph.View(graph.Add(reduced), shape, indices), view_axes};
}

// A spatial index of the form `step * position + offset`, summed over the offsets below `width`.
struct PoolingWindow {
  AxisSet axis = 0;
  int64_t width = 1;
  int64_t step = 1;
  Index position;
};

PoolingWindow FindWindow(const ProductSum& sum, size_t position) {
  const std::optional<size_t> axis = SummedTerm(sum, position);
  const std::optional<int64_t> width = axis ? sum.shape[*axis].constant() : std::nullopt;
  if (!axis || !width || *width < 2) return {.position = sum.indices[position]};
  std::vector<Index::Term> terms = (sum.indices[position] - Axis(sum.shape, *axis)).terms();
  int64_t step = terms.empty() ? *width : 0;
  for (const Index::Term& term : terms) step = std::gcd(step, term.coefficient);
  for (Index::Term& term : terms) term.coefficient /= step;
  return {OnlyAxis(*axis), *width, step, Index::FromTerms(std::move(terms))};
}

// One spatial axis of the ordinary convolution that equals a convolution and a sum over windows.
// Its tap t is the sum, over the window's offsets w, of the original taps
// `first + per_tap * t + per_offset * w`.
struct PooledAxis {
  int64_t taps, stride, padding;
  int64_t first, per_tap, per_offset;
};

std::optional<PooledAxis> PoolAxis(const Node& convolution, size_t d, int64_t taps,
                                   const PoolingWindow& window) {
  const Convolution& by = convolution.convolution;
  const int64_t stride = by.stride[d];
  const int64_t padding = by.padding[d];
  if (by.dilation[d] != 1) return std::nullopt;
  if (!IsTransposedConvolution(convolution))
    return PooledAxis{
        (window.width - 1) * stride + taps, window.step * stride, padding, 0, 1, -stride};
  if (window.step % stride != 0) return std::nullopt;
  // A window reads the input from `before` elements ahead of its start to `after` elements past it.
  // The last window starts `overhang` elements past the input's last element.
  const int64_t before = FloorDivide(taps - 1 - padding, stride);
  const int64_t after = (window.width - 1 + padding) / stride;
  const int64_t extra = d < by.output_padding.size() ? by.output_padding[d] : 0;
  const int64_t overhang = FloorDivide(taps + extra - 2 * padding - window.width, stride);
  const int64_t margin = std::max({int64_t{0}, before, overhang + after});
  return PooledAxis{
      margin + after + 1, window.step / stride, margin, padding + margin * stride, -stride, 1};
}

// Returns the weights of the pooled convolution, with the output channels first.
NodeId PoolWeights(Algebra& algebra, const Node& convolution, const std::vector<PooledAxis>& axes,
                   const std::vector<PoolingWindow>& windows) {
  Graph& graph = algebra.graph();
  const NodeId weight = algebra.Widen(convolution.operands[1]);
  const Shape kernel = graph[weight].shape;
  const size_t outputs = IsTransposedConvolution(convolution) ? 1 : 0;
  Shape shape = {kernel[outputs], kernel[1 - outputs]};
  for (const PooledAxis& axis : axes) shape.emplace_back(axis.taps);
  for (const PoolingWindow& window : windows) shape.emplace_back(window.width);

  std::vector<Index> indices = {Axis(shape, outputs), Axis(shape, 1 - outputs)};
  std::vector<Index> conditions;
  std::vector<size_t> offsets;
  for (size_t d = 0; d < axes.size(); ++d) {
    offsets.push_back(kernel.size() + d);
    const Index tap = Axis(shape, kFirstSpatialAxis + d) * axes[d].per_tap +
                      Axis(shape, offsets.back()) * axes[d].per_offset + axes[d].first;
    indices.push_back(tap);
    conditions.insert(conditions.end(), {tap, kernel[kFirstSpatialAxis + d] - 1 - tap});
  }
  const NodeId zero = graph.Constant(0, graph[weight].dtype, shape);
  const NodeId terms = graph.Branch(conditions, graph.View(weight, shape, indices), zero);
  return graph.Cast(graph.Reduce("sum", terms, offsets), convolution.dtype);
}

std::optional<PartialSum> SumWindows(Algebra& algebra, const ProductSum& sum) {
  Graph& graph = algebra.graph();
  const bool transposed = IsTransposedConvolution(sum.product);
  if (transposed && sum.product.convolution.groups != 1) return std::nullopt;
  const Shape input = graph[sum.product.operands[0]].shape;
  const Shape kernel = graph[sum.product.operands[1]].shape;

  Node pooled = sum.product;
  Convolution& by = pooled.convolution;
  std::vector<Index> indices = sum.indices;
  std::vector<PoolingWindow> windows;
  std::vector<PooledAxis> axes;
  AxisSet view_axes = 0;
  double relative_work = 1;
  for (size_t i = kFirstSpatialAxis; i < kernel.size(); ++i) {
    const size_t d = i - kFirstSpatialAxis;
    const PoolingWindow& window = windows.emplace_back(FindWindow(sum, i));
    const std::optional<int64_t> taps = kernel[i].constant();
    const auto axis = taps ? PoolAxis(sum.product, d, *taps, window) : std::nullopt;
    if (!taps || !axis) return std::nullopt;
    axes.push_back(*axis);
    view_axes |= window.axis;
    indices[i] = window.position;
    relative_work *= static_cast<double>(axis->taps) /
                     static_cast<double>(*taps * (transposed ? axis->stride : window.step));
    by.stride[d] = axis->stride;
    by.padding[d] = axis->padding;
    pooled.shape[i] = (input[i] + 2 * axis->padding - axis->taps) / axis->stride + 1;
  }
  if (view_axes == 0 || relative_work > 1) return std::nullopt;

  constexpr std::array kOrdinary = {LibraryOp::kConv1d, LibraryOp::kConv2d, LibraryOp::kConv3d};
  pooled.op = kOrdinary.at(axes.size() - 1);
  std::ranges::fill(by.output_padding, 0);
  pooled.operands = {sum.product.operands[0], PoolWeights(algebra, sum.product, axes, windows)};
  const Shape shape = WithUnitAxes(sum.shape, view_axes);
  return PartialSum{graph.View(graph.Add(pooled), shape, indices), view_axes};
}

}  // namespace

std::optional<PartialSum> SumConvolution(Algebra& algebra, const ProductSum& sum) {
  const std::optional<PartialSum> whole = SumWholeAxes(algebra, sum);
  return whole ? whole : SumWindows(algebra, sum);
}

}  // namespace warpsmith::fusion
