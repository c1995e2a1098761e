// Lowers pooling as a reduction over a view that has one more axis for each axis of the window.
#include <limits>

#include "common/model/tensors/dtype.h"
#include "generator/aten/call.h"
#include "generator/fusion/operations.h"

namespace warpsmith::aten {
namespace {

// A window along one axis. `start`, `end` and `count` are expressions over the result's axes.
struct PoolWindow {
  Index start;
  Index taps;
  Index dilation = 1;
  std::optional<Index> end;  // It is set if a tap can lie at or beyond this position.
  Index count;               // This is the axis's factor of an average's divisor.
};

size_t PooledRank(const Call& call) {
  return call.operation().find("3d") != std::string::npos ? 3 : 2;
}

std::vector<PoolWindow> FixedWindows(const Call& call, const Shape& from) {
  const size_t rank = PooledRank(call);
  const std::vector<Index> kernel = call.PerAxis("kernel_size", rank);
  const std::vector<Index> stride = call.PerAxis("stride", rank);
  const std::vector<Index> padding = call.PerAxis("padding", rank);
  const std::vector<Index> dilation = call.PerAxis("dilation", rank);
  std::vector<PoolWindow> windows;
  for (size_t i = 0; i < rank; ++i) {
    const size_t axis = from.size() - rank + i;
    PoolWindow window{.taps = kernel[i], .count = kernel[i]};
    window.start =
        fusion::Axis(call.shape(), axis) * (stride.empty() ? kernel : stride)[i] - padding[i];
    if (!dilation.empty()) window.dilation = dilation[i];
    if (padding[i] != 0 || call.Flag("ceil_mode")) {
      window.end = from[axis];
      if (!call.Flag("count_include_pad"))
        window.count = Min(window.start + kernel[i], from[axis]) - Max(window.start, 0);
      else if (call.Flag("ceil_mode"))
        window.count = Min(kernel[i], from[axis] + padding[i] - window.start);
    }
    windows.push_back(window);
  }
  return windows;
}

std::vector<PoolWindow> AdaptiveWindows(const Call& call, const Shape& from) {
  std::vector<PoolWindow> windows;
  for (size_t axis = from.size() - PooledRank(call); axis < from.size(); ++axis) {
    const Index& results = call.shape()[axis];
    const Index position = fusion::Axis(call.shape(), axis);
    if (const auto taps = DivideExactly(from[axis], results)) {
      windows.push_back({.start = position * *taps, .taps = *taps, .count = *taps});
      continue;
    }
    const Index start = position * from[axis] / results;
    const Index end = CeilDiv((position + 1) * from[axis], results);
    windows.push_back({.start = start,
                       .taps = AsSize(CeilDiv(from[axis], results) + 1),
                       .end = end,
                       .count = end - start});
  }
  return windows;
}

class Pooling {
 public:
  explicit Pooling(Call& call)
      : call_(call), from_(call.ShapeOf(call.Tensor("self"))), shape_(call.shape()) {
    const bool adaptive = call.operation().find("adaptive") != std::string::npos;
    windows_ = adaptive ? AdaptiveWindows(call, from_) : FixedWindows(call, from_);
    positions_ = fusion::Axes(shape_);
    size_t axis = from_.size() - windows_.size();
    for (const PoolWindow& window : windows_) {
      Index& position = positions_[axis++] = window.start;
      if (window.taps != 1) {
        tap_axes_.push_back(shape_.size());
        shape_.push_back(window.taps);
        position = position + fusion::Axis(shape_, tap_axes_.back()) * window.dilation;
      }
      if (window.end) inside_.insert(inside_.end(), {position, *window.end - 1 - position});
    }
  }

  Nodes Average() {
    const Dtype dtype = fusion::ComputeType(call_.dtype());
    Index count = 1;
    for (const PoolWindow& window : windows_) count = count * window.count;
    if (!call_["divisor_override"].is_none()) count = call_["divisor_override"].integer;
    const NodeId sum = call_.Reduce("sum", call_.Convert(Taps(0), dtype), tap_axes_);
    return {call_.Apply("div", {sum, call_.Integer(count, dtype, call_.shape())})};
  }

  // Returns the maxima and their row-major positions within the pooled axes.
  Nodes Maximum() {
    if (!IsFloating(call_.DtypeOf(call_.Tensor("self")))) return call_.Refuse("for integers");
    const NodeId taps = Taps(kMinusInfinity);
    const NodeId values = call_.Reduce("max", taps, tap_axes_);
    if (!call_.Uses(1)) return {values};

    const Index offset = fusion::Linearize(std::span(positions_).last(windows_.size()),
                                           std::span(from_).last(windows_.size()));
    const auto window = std::span(shape_).last(tap_axes_.size());
    std::vector<Index> winner = fusion::Axes(call_.shape());
    for (const Index& tap : Delinearize(fusion::Gathered(0, Product(window)), window))
      winner.push_back(tap);
    const NodeId offsets = call_.graph().IndexValue(offset, shape_);
    const NodeId first = call_.Reduce("argmax", taps, tap_axes_);
    const NodeId found = call_.graph().View(offsets, call_.shape(), winner, {first});
    const NodeId ordinary = call_.Apply("gt", {values, call_.Like(values, kMinusInfinity)});
    return {values, call_.Apply("where", {ordinary, found, LastNanOrFirstTap(taps, offsets)})};
  }

 private:
  static constexpr double kMinusInfinity = -std::numeric_limits<double>::infinity();

  // PyTorch selects a window's last NaN, and never the padding among equal infinities. The
  // complement of an offset ranks it below all NaNs, and above all later taps.
  NodeId LastNanOrFirstTap(NodeId taps, NodeId offsets) {
    const auto complement = [&](NodeId id) { return call_.Apply("xor", {id, call_.Like(id, -1)}); };
    const NodeId ranks =
        call_.Apply("where", {call_.Apply("ne", {taps, taps}), offsets, complement(offsets)});
    const NodeId padded = call_.graph().Branch(inside_, ranks, call_.Like(ranks, -0x1p62));
    const NodeId best = call_.Reduce("max", padded, tap_axes_);
    return call_.Apply("max", {best, complement(best)});
  }

  NodeId Taps(double outside) {
    const NodeId view = call_.graph().View(call_.Tensor("self"), shape_, positions_);
    return call_.graph().Branch(inside_, view, call_.Like(view, outside));
  }

  Call& call_;
  Shape from_;
  Shape shape_;  // The result's axes come first, and then `tap_axes_`.
  std::vector<PoolWindow> windows_;
  std::vector<size_t> tap_axes_;
  std::vector<Index> positions_;  // These are a tap's coordinates in the operand.
  std::vector<Index> inside_;
};

}  // namespace

Lowerings PoolingLowerings() {
  Lowerings lowerings;
  for (const char* name :
       {"avg_pool2d", "avg_pool3d", "_adaptive_avg_pool2d", "_adaptive_avg_pool3d"})
    lowerings[name] = [](Call& call) { return Pooling(call).Average(); };
  for (const char* name : {"max_pool2d_with_indices", "max_pool3d_with_indices",
                           "adaptive_max_pool2d", "adaptive_max_pool3d"})
    lowerings[name] = [](Call& call) { return Pooling(call).Maximum(); };
  return lowerings;
}

}  // namespace warpsmith::aten
