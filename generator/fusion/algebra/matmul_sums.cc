#include "generator/fusion/algebra/product_sums.h"

namespace warpsmith::fusion {
namespace {

// Some axes of a shape that act as one row-major axis.
struct MergedAxes {
  std::vector<size_t> axes;
  Shape sizes;

  void Add(size_t axis, const Index& size) {
    axes.push_back(axis);
    sizes.push_back(size);
  }
  [[nodiscard]] Index size() const { return Product(sizes); }
  // Returns the merged coordinate of a position in `shape`.
  [[nodiscard]] Index Merge(const Shape& shape) const {
    std::vector<Index> coordinates;
    for (const size_t axis : axes) coordinates.push_back(Axis(shape, axis));
    return Linearize(coordinates, sizes);
  }
  // Writes the coordinates that a merged coordinate stands for.
  void Split(const Index& merged, std::vector<Index>& coordinates) const {
    const std::vector<Index> parts = Delinearize(merged, sizes);
    for (size_t i = 0; i < axes.size(); ++i) coordinates[axes[i]] = parts[i];
  }
};

// Multiplies two nodes of equal rank, which broadcast, and sums their last axis. A product with a
// vector becomes a reduction, which fuses with its neighbors. Any other stays a matrix product.
NodeId Contract(Algebra& algebra, NodeId a, NodeId b, Dtype dtype) {
  Graph& graph = algebra.graph();
  const size_t rank = graph[a].shape.size() - 1;
  const Index inner = graph[a].shape.back();
  MergedAxes batches, rows, columns;
  Shape result(rank, 1);
  for (size_t i = 0; i < rank; ++i) {
    const bool in_a = graph[a].shape[i] != 1;
    const bool in_b = graph[b].shape[i] != 1;
    if (!in_a && !in_b) continue;
    result[i] = graph[in_a ? a : b].shape[i];
    MergedAxes& single = in_a ? rows : columns;
    (in_a && in_b ? batches : single).Add(i, result[i]);
  }
  if (rows.axes.empty() || columns.axes.empty())
    return graph.Reduce("sum", algebra.Combine("mul", a, b), {rank});

  const size_t first = batches.axes.empty() ? 0 : 1;
  const auto matrix = [&](NodeId operand, const MergedAxes& outer, bool inner_first) {
    Shape shape(first, batches.size());
    shape.push_back(inner_first ? inner : outer.size());
    shape.push_back(inner_first ? outer.size() : inner);
    std::vector<Index> coordinates(rank + 1);
    if (first == 1) batches.Split(Axis(shape, 0), coordinates);
    outer.Split(Axis(shape, inner_first ? first + 1 : first), coordinates);
    coordinates[rank] = Axis(shape, inner_first ? first : first + 1);
    return graph.View(graph.Cast(operand, dtype), shape, coordinates);
  };
  const NodeId left = matrix(a, rows, false);
  const NodeId right = matrix(b, columns, true);
  std::vector<Index> indices(first, batches.Merge(result));
  indices.push_back(rows.Merge(result));
  indices.push_back(columns.Merge(result));
  return graph.View(graph.Matmul(left, right), result, indices);
}

}  // namespace

std::optional<PartialSum> SumMatmul(Algebra& algebra, const ProductSum& sum) {
  Graph& graph = algebra.graph();
  const size_t last = sum.indices.size() - 1;
  const AxisSet batches = last == 2 ? AxesUsedBy(sum.indices[0]) : 0;
  const AxisSet of_a = batches | AxesUsedBy(sum.indices[last - 1]);
  const AxisSet of_b = batches | AxesUsedBy(sum.indices[last]);
  const AxisSet axes = sum.axes & (of_a ^ of_b);
  if (axes == 0) return std::nullopt;

  const Index inner = graph[sum.product.operands[0]].shape.back();
  const auto summed = [&](size_t operand, AxisSet used, size_t inner_axis) {
    Shape shape = WithUnitAxes(sum.shape, ~used);
    shape.push_back(inner);
    std::vector<Index> indices = sum.indices;
    indices[inner_axis] = Axis(shape, shape.size() - 1);
    return algebra.Sum(graph.View(sum.product.operands[operand], shape, indices), axes & used);
  };
  const NodeId a = summed(0, of_a, last);
  const NodeId b = summed(1, of_b, last - 1);
  const NodeId product = Contract(algebra, a, b, sum.product.dtype);
  return PartialSum{graph.Broadcast(product, WithUnitAxes(sum.shape, axes)), axes};
}

}  // namespace warpsmith::fusion
