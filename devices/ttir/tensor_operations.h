// Lowers the operations without regions that rearrange tensors or have effects.
#pragma once

#include <optional>

#include "devices/ttir/builder.h"
#include "devices/ttir/parser.h"

namespace warpsmith::ttir {

// Each function returns the results, or nothing if the operation is of another kind.

// Handles ranges, changes of shape, matrix products, gathers and histograms.
std::optional<Tensors> LowerTensorOperation(Builder& builder, const Operation& operation,
                                            const Tensors& operands);
// Handles loads, stores, atomics, assertions and prints.
std::optional<Tensors> LowerEffect(Builder& builder, Bytecode& code, const Operation& operation,
                                   const Tensors& operands);

}  // namespace warpsmith::ttir
