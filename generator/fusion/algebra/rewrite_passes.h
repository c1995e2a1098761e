// The passes of ApplyRewrites. Each returns an equal graph, and asks `choices` only where it
// applies. Pure.
#pragma once

#include "generator/fusion/choices.h"
#include "generator/fusion/graph.h"

namespace warpsmith::fusion {

// Turns a product with a diagonal matrix into a scaling of rows or columns.
Graph ScaleByDiagonals(const Graph& graph, Choices& choices);

// Moves a sum through scales and biases into the operands of a matrix product or a convolution
// that has no other use. A mean is a sum and a scale.
Graph MoveSumsThroughProducts(const Graph& graph, Choices& choices);

// Splits a product with a triangular operand, or one of which only a triangle is used, into panels
// that skip the other triangle. The panels are copies, so the default is not to split.
Graph SplitTriangularProducts(const Graph& graph, Choices& choices);

// Folds per-channel scales and biases into the weights and the bias of a matrix product or a
// convolution, where that removes the kernel after it.
Graph FoldIntoWeights(const Graph& graph, Choices& choices);

// Merges chains of constant scales and offsets, such as (x * 2 + x) / 4, and removes reductions of
// a single element. One decision covers the graph.
Graph FoldConstants(const Graph& graph, Choices& choices);

}  // namespace warpsmith::fusion
