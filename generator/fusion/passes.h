// Decides how a graph's attention, products, convolutions and long reductions are computed. Pure.
#pragma once

#include "generator/fusion/choices.h"
#include "generator/fusion/graph.h"
#include "generator/fusion/target.h"

namespace warpsmith::fusion {

// Turns each kAttention into a library step, or replaces it with its products.
Graph ChooseAttentionMethods(const Graph& graph, const Target& target, Choices& choices);

// Turns each matrix product and convolution into a library step, a tiled product or a reduction.
// Afterwards a node with an `op` is a library step whose operands have the shapes that it takes,
// and any other kMatmul has no bias.
Graph ChooseProductMethods(const Graph& graph, const Target& target, Choices& choices);

// Divides a reduction with few results into partial reductions and a short final one.
Graph SplitReductions(const Graph& graph, const Target& target, Choices& choices);

// Returns the sizes of a reduction's reduced axes.
Shape ReducedShape(const Graph& graph, const Node& reduction);

// Returns whether a reduction is short enough for one thread's unrolled loop, like a pooling
// window.
bool IsWindow(const Graph& graph, const Node& reduction);

}  // namespace warpsmith::fusion
