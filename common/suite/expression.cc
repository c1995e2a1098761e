#include "common/suite/expression.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>

#include "common/base/parse.h"

namespace warpsmith {
namespace {

bool IsLetter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'; }
bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsSpace(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r'; }

constexpr std::array<std::string_view, 3> kFunctions{"ceil_div", "min", "max"};

struct BinaryOperator {
  std::string_view token;
  int precedence;
};
// A token comes before its own prefixes.
constexpr std::array<BinaryOperator, 15> kBinaryOperators{{{"||", 1},
                                                           {"&&", 2},
                                                           {"==", 3},
                                                           {"!=", 3},
                                                           {"<<", 5},
                                                           {">>", 5},
                                                           {"<=", 4},
                                                           {">=", 4},
                                                           {"<", 4},
                                                           {">", 4},
                                                           {"+", 6},
                                                           {"-", 6},
                                                           {"*", 7},
                                                           {"/", 7},
                                                           {"%", 7}}};

// Parses and computes in one pass. Without names (`names` null) every name and every value counts
// as 1 and arithmetic is not checked, so that only the grammar can fail.
class Parser {
 public:
  Parser(std::string_view text, const Names* names) : text_(text), names_(names) {}

  Result<int64_t> Run() {
    if (text_.size() > kMaxExpressionBytes)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("expression of {} bytes; at most {} are allowed", text_.size(),
                              kMaxExpressionBytes));
    const int64_t value = Conditional(0);
    SkipSpace();
    if (!problem_ && at_ < text_.size())
      Stop(fmt::format("unexpected '{}'", Printable(text_[at_])));
    if (problem_)
      return Fail(ErrorCode::kInvalidInput, fmt::format("in `{}`: {}", Excerpt(), *problem_));
    return value;
  }

  std::vector<std::string> used;

 private:
  static std::string Printable(char c) {
    const auto byte = static_cast<unsigned char>(c);
    return byte >= 32 && byte < 127 ? std::string(1, c) : fmt::format("\\x{:02x}", byte);
  }

  std::string Excerpt() const {
    std::string excerpt;
    for (const char c : text_.substr(0, 80)) excerpt += Printable(c);
    return excerpt + (text_.size() > 80 ? "..." : "");
  }

  void Stop(std::string why) {
    if (!problem_) problem_ = std::move(why);
    at_ = text_.size();  // every loop below ends at the end of the text
  }

  void SkipSpace() {
    while (at_ < text_.size() && IsSpace(text_[at_])) ++at_;
  }

  // The next character that is not space; '\0' at the end.
  char Peek() {
    SkipSpace();
    return at_ < text_.size() ? text_[at_] : '\0';
  }

  bool Take(char c) {
    if (at_ >= text_.size() || Peek() != c || at_ >= text_.size()) return false;
    ++at_;
    return true;
  }

  int64_t Overflow() {
    Stop("the value does not fit in 64 bits");
    return 1;
  }

  bool Computes() const { return names_ != nullptr && !problem_ && skipped_operands_ == 0; }

  int64_t Apply(char op, int64_t a, int64_t b) {
    if (!Computes()) return 1;
    int64_t r = 0;
    bool overflow = false;
    switch (op) {
      case '+': overflow = __builtin_add_overflow(a, b, &r); break;
      case '-': overflow = __builtin_sub_overflow(a, b, &r); break;
      case '*': overflow = __builtin_mul_overflow(a, b, &r); break;
      default:
        if (b == 0) {
          Stop("division by zero");
          return 1;
        }
        overflow = a == std::numeric_limits<int64_t>::min() && b == -1;
        if (!overflow) r = op == '/' ? a / b : a % b;
    }
    return overflow ? Overflow() : r;
  }

  int64_t Shift(bool left, int64_t value, int64_t bits) {
    if (!Computes()) return 1;
    if (bits < 0 || bits > 62) {
      Stop(fmt::format("a shift by {} bits; write 0 to 62", bits));
      return 1;
    }
    return left ? Apply('*', value, int64_t{1} << bits) : value >> bits;
  }

  int64_t Combine(std::string_view op, int64_t a, int64_t b) {
    if (op == "||") return a != 0 || b != 0;
    if (op == "&&") return a != 0 && b != 0;
    if (op == "==") return a == b;
    if (op == "!=") return a != b;
    if (op == "<=") return a <= b;
    if (op == ">=") return a >= b;
    if (op == "<") return a < b;
    if (op == ">") return a > b;
    if (op == "<<" || op == ">>") return Shift(op == "<<", a, b);
    return Apply(op.front(), a, b);
  }

  // An operand that is not needed must be well formed, but its arithmetic cannot fail.
  template <typename Parse>
  int64_t Operand(bool needed, Parse parse) {
    skipped_operands_ += needed ? 0 : 1;
    const int64_t value = parse();
    skipped_operands_ -= needed ? 0 : 1;
    return value;
  }

  int64_t Conditional(int depth) {
    const int64_t condition = Binary(depth, 1);
    if (!Take('?')) return condition;
    const auto branch = [&] { return Conditional(depth + 1); };
    const int64_t if_true = Operand(condition != 0, branch);
    if (!Take(':')) Stop("a ':' is missing; write `condition ? a : b`");
    const int64_t if_false = Operand(condition == 0, branch);
    return condition != 0 ? if_true : if_false;
  }

  int64_t Binary(int depth, int least_precedence) {
    int64_t value = Unary(depth);
    for (;;) {
      SkipSpace();
      const auto op = std::ranges::find_if(kBinaryOperators, [&](const BinaryOperator& known) {
        return text_.substr(at_).starts_with(known.token);
      });
      if (op == kBinaryOperators.end() || op->precedence < least_precedence) return value;
      at_ += op->token.size();
      const bool decided = op->token == (value != 0 ? "||" : "&&");
      value = Combine(op->token, value,
                      Operand(!decided, [&] { return Binary(depth, op->precedence + 1); }));
    }
  }

  int64_t Unary(int depth) {
    std::string prefixes;
    for (char op = Peek(); op == '-' || op == '!'; op = Peek()) {
      ++at_;
      if (op == '-' && prefixes.ends_with('-'))
        prefixes.pop_back();
      else
        prefixes += op;
    }
    int64_t value = Primary(depth);
    for (; !prefixes.empty(); prefixes.pop_back())
      value = prefixes.back() == '-' ? Apply('-', 0, value) : int64_t{value == 0};
    return value;
  }

  int64_t Primary(int depth) {
    if (depth >= kMaxExpressionDepth) {
      Stop(fmt::format("nested more than {} deep", kMaxExpressionDepth));
      return 1;
    }
    const char c = Peek();
    if (IsDigit(c)) return Number();
    if (IsLetter(c)) return NameOrCall(depth);
    if (Take('(')) {
      const int64_t value = Conditional(depth + 1);
      if (!Take(')')) Stop("a ')' is missing");
      return value;
    }
    Stop(at_ >= text_.size() ? "a number or a name is missing"
                             : fmt::format("expected a number or a name, not '{}'", Printable(c)));
    return 1;
  }

  int64_t Number() {
    int64_t value = 0;
    const size_t begin = at_;
    for (; at_ < text_.size() && IsDigit(text_[at_]); ++at_) {
      if (__builtin_mul_overflow(value, int64_t{10}, &value) ||
          __builtin_add_overflow(value, int64_t{text_[at_] - '0'}, &value)) {
        Stop("a number does not fit in 64 bits");
        return 1;
      }
    }
    size_t end = at_;
    while (end < text_.size() && (IsLetter(text_[end]) || IsDigit(text_[end]) || text_[end] == '.'))
      ++end;
    if (end > at_)
      Stop(fmt::format("`{}` is not a decimal integer", text_.substr(begin, end - begin)));
    return value;
  }

  int64_t NameOrCall(int depth) {
    const size_t begin = at_;
    while (at_ < text_.size() && (IsLetter(text_[at_]) || IsDigit(text_[at_]))) ++at_;
    const std::string name(text_.substr(begin, at_ - begin));
    if (Peek() == '(') return Call(name, depth);
    if (!IsIdentifier(name)) {
      Stop("a name is longer than 64 characters");
      return 1;
    }
    if (std::find(used.begin(), used.end(), name) == used.end()) used.push_back(name);
    if (!names_) return 1;
    const auto found = names_->find(name);
    if (found == names_->end()) {
      Stop(fmt::format("`{}` is not known here; known: {}", name, Known()));
      return 1;
    }
    return found->second;
  }

  std::string Known() const {
    std::string text;
    for (const auto& [name, value] : *names_) text += (text.empty() ? "" : ", ") + name;
    return text.empty() ? "no names" : text;
  }

  int64_t Call(const std::string& name, int depth) {
    if (std::find(kFunctions.begin(), kFunctions.end(), name) == kFunctions.end()) {
      Stop(fmt::format("no function `{}`; there are ceil_div, min and max", name));
      return 1;
    }
    Take('(');
    std::vector<int64_t> arguments;
    do arguments.push_back(Conditional(depth + 1));
    while (Take(','));
    if (!Take(')')) Stop(fmt::format("a ')' is missing after the arguments of {}", name));
    if (problem_) return 1;
    if (arguments.size() < 2 || (name == "ceil_div" && arguments.size() != 2)) {
      Stop(fmt::format("{} takes {} arguments, not {}", name,
                       name == "ceil_div" ? "two" : "two or more", arguments.size()));
      return 1;
    }
    if (name == "min") return *std::min_element(arguments.begin(), arguments.end());
    if (name == "max") return *std::max_element(arguments.begin(), arguments.end());
    const int64_t quotient = Apply('/', arguments[0], arguments[1]);
    const int64_t rest = Apply('%', arguments[0], arguments[1]);
    if (!Computes()) return 1;
    // Towards plus infinity also for negative values: a rest of the divisor's sign was cut off
    // below.
    return quotient + (rest != 0 && (rest > 0) == (arguments[1] > 0) ? 1 : 0);
  }

  std::string_view text_;
  const Names* names_;
  size_t at_ = 0;
  int skipped_operands_ = 0;
  std::optional<std::string> problem_;
};

std::string_view Trim(std::string_view text) {
  while (!text.empty() && IsSpace(text.front())) text.remove_prefix(1);
  while (!text.empty() && IsSpace(text.back())) text.remove_suffix(1);
  return text;
}

}  // namespace

Result<int64_t> EvaluateExpression(std::string_view text, const Names& names) {
  return Parser(text, &names).Run();
}

Status CheckExpression(std::string_view text) {
  ASSIGN_OR_RETURN([[maybe_unused]] const int64_t ignored, Parser(text, nullptr).Run());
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
  Parser parser(text, nullptr);
  ASSIGN_OR_RETURN([[maybe_unused]] const int64_t ignored, parser.Run());
  return std::move(parser.used);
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
