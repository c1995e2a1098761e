// Writes matrix products and convolutions as sums of element-wise products. Pure.
#pragma once

#include "generator/fusion/graph.h"

namespace warpsmith::fusion {

// Both functions ignore the node's bias.
NodeId MatmulAsReduction(Graph& graph, const Node& product);

// A transposed convolution without dilation visits only the taps that reach an output. With
// `by_phase`, it first computes the outputs of each residue of its last stride together, so that
// adjacent results read adjacent inputs.
NodeId ConvolutionAsReduction(Graph& graph, const Node& convolution, bool by_phase);

}  // namespace warpsmith::fusion
