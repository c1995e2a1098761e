// Evaluates the expression of an #if directive. Pure.
#pragma once

#include <optional>
#include <span>

#include "common/model/candidates/lexer.h"

namespace warpsmith {

// The macros and `defined` operators in `tokens` must already be replaced. Any other name counts as
// 0, with its arguments if it has some. Arithmetic is signed, has 64 bits and wraps. Returns
// nothing if the expression is malformed.
[[nodiscard]] std::optional<bool> EvaluateCondition(std::span<const SourceToken> tokens);

}  // namespace warpsmith
