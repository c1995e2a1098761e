// Writes matrix products and convolutions as sums of element-wise products. Pure.
#pragma once

#include <cstdint>

#include "generator/fusion/graph.h"

namespace warpsmith::fusion {

// Both functions ignore the node's bias.
NodeId MatmulAsReduction(Graph& graph, const Node& product);

// The order in which a convolution's results are computed, so that adjacent results read adjacent
// inputs.
enum class ResultOrder : uint8_t {
  kPlain,
  kByPhase,  // A transposed convolution computes each residue of its last stride together.
  kChannelsLast,
};

// A transposed convolution without dilation visits only the taps that reach an output.
NodeId ConvolutionAsReduction(Graph& graph, const Node& convolution, ResultOrder order);

}  // namespace warpsmith::fusion
