#include "common/suite/expression.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>

#include "common/base/parse.h"
#include "common/base/text.h"
#include "common/model/tasks/expression_parser.h"

namespace warpsmith {
namespace {

using expression_grammar::IsDigit;
using expression_grammar::IsLetter;

constexpr std::array<std::string_view, 3> kFunctions{"ceil_div", "min", "max"};

// Checked 64-bit arithmetic for ExpressionParser. Without `names`, every name is known.
class IntegerArithmetic {
 public:
  using Value = int64_t;

  explicit IntegerArithmetic(const Names* names) : names_(names) {}

  static Result<int64_t> Literal(std::string_view token) {
    int64_t value = 0;
    for (const char digit : token) {
      if (!IsDigit(digit)) return Invalid(fmt::format("`{}` is not a decimal integer", token));
      if (__builtin_mul_overflow(value, int64_t{10}, &value) ||
          __builtin_add_overflow(value, int64_t{digit - '0'}, &value))
        return Invalid("a number does not fit in 64 bits");
    }
    return value;
  }

  [[nodiscard]] Result<int64_t> Name(const std::string& name, bool /*needed*/) const {
    if (!IsIdentifier(name)) return Invalid("a name is longer than 64 characters");
    if (!names_) return 1;
    if (const auto found = names_->find(name); found != names_->end()) return found->second;
    std::string known;
    for (const auto& [other, value] : *names_) known += (known.empty() ? "" : ", ") + other;
    return Invalid(
        fmt::format("`{}` is not known here; known: {}", name, known.empty() ? "no names" : known));
  }

  static Status CheckFunction(const std::string& name) {
    if (std::ranges::find(kFunctions, name) != kFunctions.end()) return {};
    return Invalid(fmt::format("no function `{}`; there are ceil_div, min and max", name));
  }

  static Result<int64_t> Call(const std::string& name, const std::vector<int64_t>& arguments,
                              bool needed) {
    if (arguments.size() < 2 || (name == "ceil_div" && arguments.size() != 2))
      return Invalid(fmt::format("{} takes {} arguments, not {}", name,
                                 name == "ceil_div" ? "two" : "two or more", arguments.size()));
    if (name == "min") return std::ranges::min(arguments);
    if (name == "max") return std::ranges::max(arguments);
    if (!needed) return 1;
    ASSIGN_OR_RETURN(const int64_t quotient, Apply("/", arguments[0], arguments[1]));
    const int64_t rest = arguments[0] % arguments[1];
    // The division has rounded down if the remainder has the divisor's sign.
    return quotient + (rest != 0 && (rest > 0) == (arguments[1] > 0) ? 1 : 0);
  }

  static Result<int64_t> Apply(std::string_view op, int64_t a, int64_t b) {
    const bool shifts = op == "<<" || op == ">>";
    if (shifts && (b < 0 || b > 62))
      return Invalid(fmt::format("a shift by {} bits; write 0 to 62", b));
    int64_t r = 0;
    bool overflow = false;
    switch (op.front()) {
      case '>': return a >> b;
      case '<': overflow = __builtin_mul_overflow(a, int64_t{1} << b, &r); break;
      case '+': overflow = __builtin_add_overflow(a, b, &r); break;
      case '-': overflow = __builtin_sub_overflow(a, b, &r); break;
      case '*': overflow = __builtin_mul_overflow(a, b, &r); break;
      default:
        if (b == 0) return Invalid("division by zero");
        overflow = a == std::numeric_limits<int64_t>::min() && b == -1;
        if (!overflow) r = op == "/" ? a / b : a % b;
    }
    if (overflow) return Invalid("the value does not fit in 64 bits");
    return r;
  }

 private:
  static tl::unexpected<Error> Invalid(std::string why) {
    return Fail(ErrorCode::kInvalidInput, std::move(why));
  }

  const Names* names_;
};

}  // namespace

Result<int64_t> EvaluateExpression(std::string_view text, const Names& names) {
  return ExpressionParser(text, IntegerArithmetic(&names), true).Run();
}

Status CheckExpression(std::string_view text) {
  RETURN_IF_ERROR(NamesUsed(text));
  return {};
}

std::optional<double> RealLiteral(std::string_view text) {
  const std::string_view digits = text.starts_with('-') ? text.substr(1) : text;
  const bool real = digits.find_first_of(".eE") != std::string_view::npos;
  if (!real || digits.empty() || !(IsDigit(digits[0]) || digits[0] == '.')) return std::nullopt;
  const auto value = ParseWhole<double>(text);
  if (!value || !std::isfinite(*value)) return std::nullopt;
  return value;
}

Result<std::vector<std::string>> NamesUsed(std::string_view text) {
  ExpressionParser parser(text, IntegerArithmetic(nullptr), false);
  RETURN_IF_ERROR(parser.Run());
  return parser.used();
}

bool IsIdentifier(std::string_view text) {
  return !text.empty() && text.size() <= 64 && IsLetter(text[0]) &&
         std::all_of(text.begin(), text.end(), [](char c) { return IsLetter(c) || IsDigit(c); });
}

bool IsReservedName(std::string_view name) {
  constexpr std::array<std::string_view, 3> kFacts{"sm_count", "warp_size", "max_shared"};
  return std::find(kFunctions.begin(), kFunctions.end(), name) != kFunctions.end() ||
         std::find(kFacts.begin(), kFacts.end(), name) != kFacts.end();
}

Result<std::vector<std::string>> SplitList(std::string_view text) {
  std::vector<std::string> parts;
  std::string open;  // closing brackets still awaited
  size_t begin = 0;
  const auto add = [&](size_t end) -> Status {
    const auto part = Trim(text.substr(begin, end - begin));
    if (part.empty())
      return Fail(ErrorCode::kInvalidInput, fmt::format("part {} is empty", parts.size() + 1));
    parts.emplace_back(part);
    begin = end + 1;
    return {};
  };
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '(') open += ')';
    if (c == '[') open += ']';
    if (c == '{') open += '}';
    if (c == ')' || c == ']' || c == '}') {
      if (open.empty() || open.back() != c)
        return Fail(ErrorCode::kInvalidInput, fmt::format("unmatched '{}'", c));
      open.pop_back();
    }
    if (c == ',' && open.empty()) RETURN_IF_ERROR(add(i));
  }
  if (!open.empty())
    return Fail(ErrorCode::kInvalidInput, fmt::format("a '{}' is missing", open.back()));
  RETURN_IF_ERROR(add(text.size()));
  return parts;
}

}  // namespace warpsmith
