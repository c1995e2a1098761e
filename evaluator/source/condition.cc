#include "evaluator/source/condition.h"

#include <charconv>
#include <string>
#include <utility>

namespace warpsmith {
namespace {

constexpr int kMaxConditionDepth = 200;

constexpr std::pair<std::string_view, int> kPrecedences[] = {
    {"||", 1}, {"or", 1}, {"&&", 2}, {"and", 2}, {"|", 3},  {"^", 4},  {"&", 5},
    {"==", 6}, {"!=", 6}, {"<", 7},  {">", 7},   {"<=", 7}, {">=", 7}, {"<<", 8},
    {">>", 8}, {"+", 9},  {"-", 9},  {"*", 10},  {"/", 10}, {"%", 10}};

int PrecedenceOf(std::string_view name) {
  for (const auto& [known, precedence] : kPrecedences)
    if (known == name) return precedence;
  return 0;
}

// A division by zero gives 0, because it may stand in an operand that is not evaluated.
int64_t ApplyOperator(std::string_view name, int64_t a, int64_t b) {
  const auto ua = static_cast<uint64_t>(a);
  const auto ub = static_cast<uint64_t>(b);
  if (name == "||" || name == "or") return a != 0 || b != 0;
  if (name == "&&" || name == "and") return a != 0 && b != 0;
  if (name == "|") return a | b;
  if (name == "^") return a ^ b;
  if (name == "&") return a & b;
  if (name == "==") return a == b;
  if (name == "!=") return a != b;
  if (name == "<") return a < b;
  if (name == ">") return a > b;
  if (name == "<=") return a <= b;
  if (name == ">=") return a >= b;
  if (name == "<<") return static_cast<int64_t>(ua << (ub % 64));
  if (name == ">>") return a >> (ub % 64);
  if (name == "+") return static_cast<int64_t>(ua + ub);
  if (name == "-") return static_cast<int64_t>(ua - ub);
  if (name == "*") return static_cast<int64_t>(ua * ub);
  if (b == 0) return 0;
  if (b == -1) return name == "/" ? static_cast<int64_t>(0 - ua) : 0;
  return name == "/" ? a / b : a % b;
}

std::optional<int64_t> IntegerLiteral(std::string_view text) {
  std::string digits(text.substr(0, text.find_last_not_of("uUlL") + 1));
  std::erase(digits, '\'');
  int base = digits.starts_with('0') ? 8 : 10;
  if (digits.starts_with("0x") || digits.starts_with("0X")) base = 16;
  if (digits.starts_with("0b") || digits.starts_with("0B")) base = 2;
  uint64_t value = 0;
  const char* end = digits.data() + digits.size();
  const size_t prefix = base == 16 || base == 2 ? 2 : 0;
  const auto read = std::from_chars(digits.data() + prefix, end, value, base);
  if (read.ec != std::errc() || read.ptr != end) return std::nullopt;
  return static_cast<int64_t>(value);
}

class ConditionParser {
 public:
  explicit ConditionParser(std::span<const SourceToken> tokens) : tokens_(tokens) {}

  std::optional<bool> Run() {
    const int64_t value = Conditional(0);
    if (failed_ || at_ != tokens_.size()) return std::nullopt;
    return value != 0;
  }

 private:
  std::string_view Peek(size_t ahead = 0) const {
    return !failed_ && at_ + ahead < tokens_.size() ? tokens_[at_ + ahead].text : "";
  }

  bool Accept(std::string_view text) {
    if (Peek() != text) return false;
    ++at_;
    return true;
  }

  int64_t Malformed() {
    failed_ = true;
    return 0;
  }

  int64_t Conditional(int depth) {
    const int64_t condition = Binary(1, depth);
    if (!Accept("?")) return condition;
    const int64_t first = Conditional(depth + 1);
    if (!Accept(":")) return Malformed();
    const int64_t second = Conditional(depth + 1);
    return condition != 0 ? first : second;
  }

  int64_t Binary(int lowest, int depth) {
    int64_t value = Unary(depth);
    for (;;) {
      std::string_view name = Peek();
      const bool shift = (name == "<" || name == ">") && Peek(1) == name;
      if (shift) name = name == "<" ? "<<" : ">>";
      const int precedence = PrecedenceOf(name);
      if (precedence < lowest) return value;
      at_ += shift ? 2 : 1;
      value = ApplyOperator(name, value, Binary(precedence + 1, depth + 1));
    }
  }

  int64_t Unary(int depth) {
    if (depth > kMaxConditionDepth || Peek().empty()) return Malformed();
    if (Accept("!") || Accept("not")) return Unary(depth + 1) == 0;
    if (Accept("~")) return ~Unary(depth + 1);
    if (Accept("+")) return Unary(depth + 1);
    if (Accept("-")) return ApplyOperator("-", 0, Unary(depth + 1));
    if (Accept("(")) {
      const int64_t value = Conditional(depth + 1);
      return Accept(")") ? value : Malformed();
    }
    const SourceToken& token = tokens_[at_++];
    if (token.kind == TokenKind::kCharacter && token.text.size() == 3) return token.text[1];
    if (token.kind == TokenKind::kNumber) {
      const auto value = IntegerLiteral(token.text);
      return value ? *value : Malformed();
    }
    if (!token.is_word()) return Malformed();
    for (int open = Accept("(") ? 1 : 0; open > 0; ++at_) {
      if (Peek().empty()) return Malformed();
      open += Peek() == "(" ? 1 : Peek() == ")" ? -1 : 0;
    }
    return token.Is("true");
  }

  std::span<const SourceToken> tokens_;
  size_t at_ = 0;
  bool failed_ = false;
};

}  // namespace

std::optional<bool> EvaluateCondition(std::span<const SourceToken> tokens) {
  return ConditionParser(tokens).Run();
}

}  // namespace warpsmith
