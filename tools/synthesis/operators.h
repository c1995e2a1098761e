// The families of operators. Each function draws one operator of its family and applies it to the
// builder's head. It returns false if that operator does not suit the head's shape or values, and
// the caller must then discard the builder.
#pragma once

#include "tools/synthesis/graph_builder.h"

namespace warpsmith::synthesis {

// elementwise_operators.cc
[[nodiscard]] bool DrawActivation(GraphBuilder& builder);
[[nodiscard]] bool DrawClamp(GraphBuilder& builder);
[[nodiscard]] bool DrawScalarArithmetic(GraphBuilder& builder);

// binary_operators.cc
// The second operand is a new vector that is broadcast along the other axes.
[[nodiscard]] bool DrawBroadcast(GraphBuilder& builder);
// The second operand is a new input or an earlier tensor. It may pass through an activation first,
// which adds a second operator.
[[nodiscard]] bool DrawBinary(GraphBuilder& builder);

// reduction_operators.cc
[[nodiscard]] bool DrawReduction(GraphBuilder& builder);
[[nodiscard]] bool DrawScan(GraphBuilder& builder);
[[nodiscard]] bool DrawSoftmax(GraphBuilder& builder);

// norm_operators.cc
[[nodiscard]] bool DrawNorm(GraphBuilder& builder);

// layout_operators.cc
[[nodiscard]] bool DrawLayout(GraphBuilder& builder);
[[nodiscard]] bool DrawPooling(GraphBuilder& builder);

// product_operators.cc
[[nodiscard]] bool DrawProduct(GraphBuilder& builder);
[[nodiscard]] bool DrawConvolution(GraphBuilder& builder);

}  // namespace warpsmith::synthesis
