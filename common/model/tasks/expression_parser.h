// The grammar that integer expressions (common/suite/expression.h) and reward formulas
// (reward_formula.h) share. It parses and computes in one pass. Pure.
//
//   expression := binary ['?' expression ':' expression]
//   binary     := unary (operator unary)*
//   unary      := ('-' | '!') unary | primary
//   primary    := number | name | name '(' expression (',' expression)* ')' | '(' expression ')'
//
// The operators are, from the weakest: ||, &&, == !=, < <= > >=, << >>, + -, * / %. As in C, a
// comparison is 0 or 1, and `?:`, `&&` and `||` compute only the operands that they need.
//
// An `Arithmetic` supplies the type `Value` and these functions, whose errors end the parse:
//
//   Result<Value> Literal(std::string_view token)
//   Result<Value> Name(const std::string& name, bool needed)
//   Status CheckFunction(const std::string& name)
//   Result<Value> Call(const std::string& name, const std::vector<Value>& arguments, bool needed)
//   Result<Value> Apply(std::string_view op, Value a, Value b)  // + - * / % << >>
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {
namespace expression_grammar {

constexpr size_t kMaxBytes = 1024;
constexpr int kMaxDepth = 32;

constexpr bool IsLetter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}
constexpr bool IsDigit(char c) { return c >= '0' && c <= '9'; }
constexpr bool IsSpace(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r'; }

inline std::string Printable(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return byte >= 32 && byte < 127 ? std::string(1, c) : fmt::format("\\x{:02x}", byte);
}

struct Operator {
  std::string_view token;
  int precedence;
};
// A token comes before its own prefixes.
inline constexpr std::array<Operator, 15> kOperators{{{"||", 1},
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

}  // namespace expression_grammar

template <typename Arithmetic>
class ExpressionParser {
 public:
  using Value = typename Arithmetic::Value;

  // Unless it `computes`, no operand is needed, so only the grammar and the names can fail.
  ExpressionParser(std::string_view text, Arithmetic arithmetic, bool computes)
      : text_(text), arithmetic_(std::move(arithmetic)), skipped_operands_(computes ? 0 : 1) {}

  // kInvalidInput quotes the text and gives the first problem.
  [[nodiscard]] Result<Value> Run() {
    if (text_.size() > expression_grammar::kMaxBytes)
      return Fail(ErrorCode::kInvalidInput,
                  fmt::format("expression of {} bytes; at most {} are allowed", text_.size(),
                              expression_grammar::kMaxBytes));
    const Value value = Conditional(0);
    SkipSpace();
    if (at_ < text_.size())
      Stop(fmt::format("unexpected '{}'", expression_grammar::Printable(text_[at_])), at_);
    if (problem_)
      return Fail(ErrorCode::kInvalidInput, fmt::format("in `{}`: {}", Excerpt(), *problem_));
    return value;
  }

  // Returns the position of Run's problem in the text, from 1, or 0 if it has none.
  [[nodiscard]] size_t problem_position() const { return problem_position_; }
  // Returns the names that Run has read, each once, in order of first use and without functions.
  [[nodiscard]] const std::vector<std::string>& used() const { return used_; }

 private:
  [[nodiscard]] std::string Excerpt() const {
    std::string excerpt;
    for (const char c : text_.substr(0, 80)) excerpt += expression_grammar::Printable(c);
    return excerpt + (text_.size() > 80 ? "..." : "");
  }

  // Every loop below ends at the end of the text, and the returned value is never used.
  Value Stop(std::string why, size_t offset) {
    if (!problem_) {
      problem_ = std::move(why);
      problem_position_ = offset + 1;
    }
    at_ = text_.size();
    return 1;
  }

  Value OrStop(const Result<Value>& value, size_t offset) {
    return value ? *value : Stop(value.error().message, offset);
  }

  void SkipSpace() {
    while (expression_grammar::IsSpace(Current())) ++at_;
  }

  // These two return '\0' at the end of the text.
  [[nodiscard]] char Current() const { return at_ < text_.size() ? text_[at_] : '\0'; }
  char Peek() {
    SkipSpace();
    return Current();
  }

  bool Take(char c) {
    if (Peek() != c) return false;
    ++at_;
    return true;
  }

  [[nodiscard]] bool Computes() const { return !problem_ && skipped_operands_ == 0; }

  Value Combine(std::string_view op, Value a, Value b, size_t offset) {
    if (op == "||") return a != 0 || b != 0;
    if (op == "&&") return a != 0 && b != 0;
    if (op == "==") return a == b;
    if (op == "!=") return a != b;
    if (op == "<=") return a <= b;
    if (op == ">=") return a >= b;
    if (op == "<") return a < b;
    if (op == ">") return a > b;
    if (std::is_floating_point_v<Value> && (op == "<<" || op == ">>"))
      return Stop(fmt::format("`{}` takes integers; write pow(2, n)", op), offset);
    return Computes() ? OrStop(arithmetic_.Apply(op, a, b), offset) : 1;
  }

  // An operand that is not needed must be well formed, but its arithmetic cannot fail.
  template <typename Parse>
  Value Operand(bool needed, Parse parse) {
    skipped_operands_ += needed ? 0 : 1;
    const Value value = parse();
    skipped_operands_ -= needed ? 0 : 1;
    return value;
  }

  Value Conditional(int depth) {
    const Value condition = Binary(depth, 1);
    if (!Take('?')) return condition;
    const auto branch = [&] { return Conditional(depth + 1); };
    const Value if_true = Operand(condition != 0, branch);
    if (!Take(':')) Stop("a ':' is missing; write `condition ? a : b`", at_);
    const Value if_false = Operand(condition == 0, branch);
    return condition != 0 ? if_true : if_false;
  }

  Value Binary(int depth, int least_precedence) {
    using expression_grammar::kOperators;
    Value value = Unary(depth);
    for (;;) {
      SkipSpace();
      const size_t begin = at_;
      const auto op = std::ranges::find_if(kOperators, [&](const auto& known) {
        return text_.substr(at_).starts_with(known.token);
      });
      if (op == kOperators.end() || op->precedence < least_precedence) return value;
      at_ += op->token.size();
      const bool decided = op->token == (value != 0 ? "||" : "&&");
      const Value right = Operand(!decided, [&] { return Binary(depth, op->precedence + 1); });
      value = Combine(op->token, value, right, begin);
    }
  }

  Value Unary(int depth) {
    std::string prefixes;
    const size_t begin = at_;
    for (char op = Peek(); op == '-' || op == '!'; op = Peek()) {
      ++at_;
      if (op == '-' && prefixes.ends_with('-'))
        prefixes.pop_back();
      else
        prefixes += op;
    }
    Value value = Primary(depth);
    for (; !prefixes.empty(); prefixes.pop_back())
      value = Combine(prefixes.back() == '-' ? "-" : "==", 0, value, begin);
    return value;
  }

  Value Primary(int depth) {
    if (depth >= expression_grammar::kMaxDepth)
      return Stop(fmt::format("nested more than {} deep", expression_grammar::kMaxDepth), at_);
    const char c = Peek();
    if (expression_grammar::IsDigit(c) || (kReal && c == '.')) return Number();
    if (expression_grammar::IsLetter(c)) return NameOrCall(depth);
    if (Take('(')) {
      const Value value = Conditional(depth + 1);
      return Take(')') ? value : Stop("a ')' is missing", at_);
    }
    if (at_ >= text_.size()) return Stop("a number or a name is missing", at_);
    return Stop(
        fmt::format("expected a number or a name, not '{}'", expression_grammar::Printable(c)),
        at_);
  }

  [[nodiscard]] bool InWord() const {
    return expression_grammar::IsLetter(Current()) || expression_grammar::IsDigit(Current());
  }

  Value Number() {
    const size_t begin = at_;
    while (InWord() || Current() == '.') {
      const bool exponent = kReal && (Current() == 'e' || Current() == 'E');
      ++at_;
      if (exponent && (Current() == '-' || Current() == '+')) ++at_;
    }
    return OrStop(arithmetic_.Literal(text_.substr(begin, at_ - begin)), begin);
  }

  Value NameOrCall(int depth) {
    const size_t begin = at_;
    while (InWord()) ++at_;
    const std::string name(text_.substr(begin, at_ - begin));
    if (Take('(')) return Call(name, depth, begin);
    if (std::ranges::find(used_, name) == used_.end()) used_.push_back(name);
    return OrStop(arithmetic_.Name(name, Computes()), begin);
  }

  Value Call(const std::string& name, int depth, size_t begin) {
    if (const Status known = arithmetic_.CheckFunction(name); !known)
      return Stop(known.error().message, begin);
    std::vector<Value> arguments;
    do arguments.push_back(Conditional(depth + 1));
    while (Take(','));
    if (!Take(')'))
      return Stop(fmt::format("a ')' is missing after the arguments of {}", name), at_);
    return OrStop(arithmetic_.Call(name, arguments, Computes()), begin);
  }

  static constexpr bool kReal = std::is_floating_point_v<Value>;

  std::string_view text_;
  Arithmetic arithmetic_;
  int skipped_operands_;
  size_t at_ = 0;
  std::optional<std::string> problem_;
  size_t problem_position_ = 0;
  std::vector<std::string> used_;
};

}  // namespace warpsmith
