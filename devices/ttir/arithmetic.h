// Lowers the operations that compute each element on its own: constants, arithmetic, comparisons,
// casts and libdevice calls.
#pragma once

#include <optional>
#include <string_view>

#include "devices/ttir/builder.h"
#include "devices/ttir/parser.h"

namespace warpsmith::ttir {

// Returns nothing if the operation is of another kind.
std::optional<Tensor> LowerArithmetic(Builder& builder, const Operation& operation,
                                      const Tensors& operands);

// Applies a loop whose operands and result have one type, and rounds or wraps the result to it.
Tensor Arithmetic(Builder& builder, std::string_view loop, const Tensors& operands);
Tensor Select(Builder& builder, const Tensor& condition, const Tensor& yes, const Tensor& no);
// Converts between any two numeric types. `is_unsigned` applies to whichever is an integer.
Tensor Convert(Builder& builder, const Tensor& value, Element to, bool is_unsigned = false);

// These convert between a value and the integer that has its bytes in memory.
Element BitsElement(Element element);
Tensor ToBits(Builder& builder, const Tensor& value);
Tensor FromBits(Builder& builder, const Tensor& bits, Element element);

void RequireOperands(const Tensors& operands, size_t least, size_t most);

}  // namespace warpsmith::ttir
