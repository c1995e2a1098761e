// Whole-number expressions of plans and suites: `ceil_div(rows, rows_per_block) * 2`.
//
// common/model/tasks/expression_parser.h has the grammar and the limits on length and nesting. The
// functions are ceil_div(a, b), min(a, b, ...) and max(a, b, ...).
//
// Values are 64-bit; `/` and `%` truncate towards zero as in C. Overflow, division by zero and a
// name that is not in scope are errors, never a wrapped value. All functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

using Names = std::map<std::string, int64_t>;

// kInvalidInput with the place and the reason.
Result<int64_t> EvaluateExpression(std::string_view text, const Names& names);

// Whether the text is an expression at all, whatever its names stand for.
Status CheckExpression(std::string_view text);

// A real number in decimal, as 0.01 or -1e-5, which stands alone: expressions have whole numbers
// only. Nothing: it is none, or a whole number.
std::optional<double> RealLiteral(std::string_view text);

// The names that it uses, each once, in order of first use; functions are not among them.
Result<std::vector<std::string>> NamesUsed(std::string_view text);

// A letter or '_', then letters, digits, '_'; at most 64 bytes.
bool IsIdentifier(std::string_view text);

// Names that no dim, scalar, buffer or `let` may take: functions and device facts.
bool IsReservedName(std::string_view name);

// Splits "ceil_div(a, b), 1" at the commas that stand outside (), [] and {}; trims each part.
// An empty part or an unbalanced bracket is an error.
Result<std::vector<std::string>> SplitList(std::string_view text);

}  // namespace warpsmith
