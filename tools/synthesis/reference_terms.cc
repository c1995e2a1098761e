#include "tools/synthesis/reference_terms.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "tools/synthesis/reference_tokens.h"

namespace warpsmith::synthesis {
namespace {

constexpr int kMaxNesting = 100;
constexpr int kUnaryPrecedence = 6;

struct InfixOperator {
  std::string_view token;
  const char* name;
  int precedence;
};

constexpr auto kInfixOperators = std::to_array<InfixOperator>({
    {"<", "lt", 1},
    {">", "gt", 1},
    {"<=", "le", 1},
    {">=", "ge", 1},
    {"==", "eq", 1},
    {"!=", "ne", 1},
    {"|", "bitwise_or", 2},
    {"&", "bitwise_and", 3},
    {"+", "add", 4},
    {"-", "sub", 4},
    {"*", "mul", 5},
    {"/", "div", 5},
    {"%", "remainder", 5},
    {"@", "matmul", 5},
    {"//", "floor_divide", 5},
    {"**", "pow", 7},
});

const InfixOperator* FindInfix(std::string_view token) {
  const auto* found = std::ranges::find(kInfixOperators, token, &InfixOperator::token);
  return found == kInfixOperators.end() ? nullptr : found;
}

class TermParser {
 public:
  explicit TermParser(std::string_view source) : tokens_(TokenizeReference(source)) {}

  Result<std::vector<Term>> Parse() {
    SkipLineEnds();
    RETURN_IF_ERROR(Signature());
    for (SkipLineEnds(); !Take("return"); SkipLineEnds()) RETURN_IF_ERROR(Statement());
    ASSIGN_OR_RETURN(std::vector<size_t> returned, Arguments("\n"));
    Add(Term::Kind::kList, "", std::move(returned));
    SkipLineEnds();
    if (!Peek().empty()) return Unexpected();
    return std::move(terms_);
  }

 private:
  // Returns an empty token at the end.
  std::string_view Peek(size_t ahead = 0) const {
    return at_ + ahead < tokens_.size() ? tokens_[at_ + ahead] : std::string_view();
  }
  bool Take(std::string_view token) {
    if (Peek() != token) return false;
    ++at_;
    return true;
  }
  void SkipLineEnds() {
    while (Take("\n")) {
    }
  }
  tl::unexpected<Error> Unexpected() const {
    const bool end = Peek().empty() || Peek() == "\n";
    return Fail(ErrorCode::kInvalidInput,
                "unexpected " + (end ? "end of line" : "`" + std::string(Peek()) + "`") +
                    "; a graph needs one function of assignments and a return, without branches "
                    "or loops");
  }
  Result<std::string> Name() {
    if (!IsNameToken(Peek())) return Unexpected();
    return std::string(tokens_[at_++]);
  }
  size_t Add(Term::Kind kind, std::string name, std::vector<size_t> arguments = {}) {
    terms_.push_back({kind, std::move(name), std::move(arguments)});
    return terms_.size() - 1;
  }
  size_t Call(std::string name, std::vector<size_t> arguments) {
    return Add(Term::Kind::kCall, std::move(name), std::move(arguments));
  }

  Status Signature() {
    if (!Take("def") || !Take("reference") || !Take("(")) return Unexpected();
    while (!Take(")")) {
      ASSIGN_OR_RETURN(const std::string name, Name());
      bool tensor = Peek() != ":";
      for (; !Peek().empty() && Peek() != ")" && !Take(","); ++at_) tensor |= Peek() == "Tensor";
      variables_[name] = Add(tensor ? Term::Kind::kInput : Term::Kind::kConstant, "");
    }
    while (!Peek().empty() && !Take(":")) ++at_;
    return {};
  }

  Status Statement() {
    size_t ahead = 0;
    while (IsNameToken(Peek(ahead)) && Peek(ahead + 1) == ",") ahead += 2;
    const std::string_view assignment = IsNameToken(Peek(ahead)) ? Peek(ahead + 1) : "";
    const bool updates = assignment.size() == 2 && assignment[1] == '=' && ahead == 0 &&
                         std::string_view("+-*/").find(assignment[0]) != std::string_view::npos;
    std::vector<std::string> targets;
    if (assignment == "=" || updates)
      for (const size_t end = at_ + ahead + 2; at_ < end; at_ += 2) targets.emplace_back(Peek());
    ASSIGN_OR_RETURN(const std::vector<size_t> values, Arguments("\n"));
    if (values.empty()) return Unexpected();
    if (updates) {
      variables_[targets[0]] =
          Call(FindInfix(assignment.substr(0, 1))->name, {Variable(targets[0]), values[0]});
      return {};
    }
    // The parts of an unpacked tuple all stand for the call that returned it.
    for (size_t i = 0; i < targets.size(); ++i)
      variables_[targets[i]] = values[std::min(i, values.size() - 1)];
    return {};
  }

  size_t Variable(const std::string& name) {
    const auto found = variables_.find(name);
    return found != variables_.end() ? found->second : Add(Term::Kind::kConstant, name);
  }

  // Parses expressions up to and including `close`. The keywords of arguments are dropped.
  Result<std::vector<size_t>> Arguments(std::string_view close) {
    std::vector<size_t> arguments;
    while (!Take(close)) {
      if (IsNameToken(Peek()) && Peek(1) == "=") at_ += 2;
      ASSIGN_OR_RETURN(const size_t argument, Expression(0));
      arguments.push_back(argument);
      if (!Take(",") && Peek() != close) return Unexpected();
    }
    return arguments;
  }

  Result<size_t> Expression(int precedence) {
    if (++nesting_ > kMaxNesting)
      return Fail(ErrorCode::kInvalidInput, "an expression is nested too deeply");
    ASSIGN_OR_RETURN(size_t left, Operand());
    while (const InfixOperator* infix = FindInfix(Peek())) {
      if (infix->precedence <= precedence) break;
      ++at_;
      ASSIGN_OR_RETURN(const size_t right, Expression(infix->precedence));
      left = Call(infix->name, {left, right});
    }
    --nesting_;
    return left;
  }

  Result<size_t> Operand() {
    if (const bool minus = Take("-"); minus || Take("~")) {
      ASSIGN_OR_RETURN(const size_t operand, Expression(kUnaryPrecedence));
      return Call(minus ? "neg" : "bitwise_not", {operand});
    }
    Result<size_t> term = Primary();
    while (term && (Peek() == "." || Peek() == "["))
      term = Take(".") ? Member(*term) : Index(*term);
    return term;
  }

  Result<size_t> Primary() {
    if (IsLiteralToken(Peek())) return Add(Term::Kind::kConstant, std::string(tokens_[at_++]));
    if (const bool round = Take("("); round || Take("[")) {
      ASSIGN_OR_RETURN(std::vector<size_t> elements, Arguments(round ? ")" : "]"));
      if (round && elements.size() == 1) return elements[0];
      return Add(Term::Kind::kList, "", std::move(elements));
    }
    if (Peek() == "torch" && Peek(1) == ".") at_ += 2;
    ASSIGN_OR_RETURN(std::string name, Name());
    if (!Take("(")) return Variable(name);
    ASSIGN_OR_RETURN(std::vector<size_t> arguments, Arguments(")"));
    return Call(std::move(name), std::move(arguments));
  }

  Result<size_t> Member(size_t object) {
    ASSIGN_OR_RETURN(std::string name, Name());
    std::vector<size_t> arguments;
    if (Take("(")) {
      ASSIGN_OR_RETURN(arguments, Arguments(")"));
    }
    arguments.insert(arguments.begin(), object);
    return Call(std::move(name), std::move(arguments));
  }

  Result<size_t> Index(size_t object) {
    ++at_;
    std::vector<size_t> arguments = {object};
    bool slices = false;
    while (!Take("]")) {
      if (Take(":") || Take(",") || Take(".")) {
        slices = true;
        continue;
      }
      ASSIGN_OR_RETURN(const size_t index, Expression(0));
      slices |= terms_[index].kind != Term::Kind::kConstant;
      arguments.push_back(index);
    }
    return Call(slices ? "slice" : "getitem", std::move(arguments));
  }

  const std::vector<std::string_view> tokens_;
  size_t at_ = 0;
  int nesting_ = 0;
  std::vector<Term> terms_;
  std::map<std::string, size_t> variables_;
};

}  // namespace

Result<std::vector<Term>> ParseReferenceTerms(std::string_view source) {
  return TermParser(source).Parse();
}

}  // namespace warpsmith::synthesis
