// Sums over a matrix product or a convolution, computed from sums over its operands. Pure.
#pragma once

#include <optional>
#include <vector>

#include "generator/fusion/algebra/algebra.h"

namespace warpsmith::fusion {

// A sum along `axes` of a view of a product. The product's bias is not part of it.
struct ProductSum {
  Node product;
  Shape shape;                 // The view's shape.
  std::vector<Index> indices;  // The view's indices into the product.
  AxisSet axes = 0;
};

struct PartialSum {
  NodeId node = 0;   // It has the view's shape, with a size of 1 along `axes`.
  AxisSet axes = 0;  // The axes that are summed. The caller sums the others.
};

// Sums the axes that select only rows or only columns. Returns nothing if there are none.
std::optional<PartialSum> SumMatmul(Algebra& algebra, const ProductSum& sum);

// Sums whole spatial axes and the output channels, or else folds the windows of an average pooling
// into the weights. Returns nothing if neither saves work.
std::optional<PartialSum> SumConvolution(Algebra& algebra, const ProductSum& sum);

}  // namespace warpsmith::fusion
