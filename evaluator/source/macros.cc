#include "evaluator/source/macros.h"

#include <fmt/format.h>

#include <optional>

namespace warpsmith {
namespace {

constexpr int kMaxArgumentDepth = 128;

}  // namespace

// The tokens that remain to be read. A macro is disabled until its expansion has been read.
class MacroTable::Input {
 public:
  explicit Input(std::span<const SourceToken> tokens) : stack_(tokens.rbegin(), tokens.rend()) {}

  // Returns the next token, or null at the end.
  const SourceToken* Peek() {
    while (!open_.empty() && open_.back().second >= stack_.size()) {
      open_.back().first->expanding = false;
      open_.pop_back();
    }
    return stack_.empty() ? nullptr : &stack_.back();
  }

  // Peek must have returned a token.
  SourceToken Take() {
    const SourceToken token = stack_.back();
    stack_.pop_back();
    return token;
  }

  void Push(Definition& macro, const Tokens& expansion) {
    macro.expanding = true;
    open_.emplace_back(&macro, stack_.size());
    stack_.insert(stack_.end(), expansion.rbegin(), expansion.rend());
  }

 private:
  Tokens stack_;
  std::vector<std::pair<Definition*, size_t>> open_;  // Each has the stack's size below it.
};

// Replaces the parameters in the body of one use of a macro, and applies # and ##.
class MacroTable::Substitution {
 public:
  Substitution(MacroTable& table, const Definition& macro, const SourceToken& use,
               std::vector<Tokens> arguments, int depth)
      : table_(table),
        macro_(macro),
        use_(use),
        arguments_(std::move(arguments)),
        expanded_(arguments_.size()),
        depth_(depth) {}

  Result<Tokens> Run() {
    const Tokens& body = macro_.body;
    int optional_depth = 0;  // This counts the open parentheses of a __VA_OPT__.
    for (size_t i = 0; i < body.size(); ++i) {
      const SourceToken& token = body[i];
      RETURN_IF_ERROR(Charge(token));
      const SourceToken* next = i + 1 < body.size() ? &body[i + 1] : nullptr;
      if (macro_.variadic && optional_depth == 0 && token.Is("__VA_OPT__") && next != nullptr) {
        optional_depth = 1;
        ++i;
        continue;
      }
      if (optional_depth > 0) {
        optional_depth += token.Is("(") ? 1 : token.Is(")") ? -1 : 0;
        if (optional_depth == 0 || arguments_.back().empty()) continue;
      }
      if (token.Is("##")) {
        paste_ = true;
      } else if (token.Is("#") && next != nullptr && Parameter(*next)) {
        RETURN_IF_ERROR(AppendString(token, arguments_[*Parameter(body[++i])]));
      } else if (const auto parameter = Parameter(token)) {
        RETURN_IF_ERROR(AppendArgument(token, *parameter, next != nullptr && next->Is("##")));
      } else {
        RETURN_IF_ERROR(Append({AtUse(token)}, token.after_space));
      }
    }
    if (!out_.empty()) out_.front().after_space = use_.after_space;
    return std::move(out_);
  }

 private:
  Status Charge(const SourceToken& token) {
    if (table_.budget_.Charge(token)) return {};
    return table_.files_.Rejection(use_.line, ExpansionBudget::kSpent);
  }

  std::optional<size_t> Parameter(const SourceToken& token) const {
    const auto found = macro_.parameters.find(token.text);
    if (!token.is_word() || found == macro_.parameters.end()) return std::nullopt;
    return found->second;
  }

  SourceToken AtUse(SourceToken token) const {
    token.line = use_.line;
    token.column = use_.column;
    return token;
  }

  Status AppendString(const SourceToken& hash, const Tokens& argument) {
    SourceToken string = AtUse(hash);
    string.kind = TokenKind::kString;
    string.text = table_.store_.Keep(QuoteAsLiteral(SpellTokens(argument)));
    for (const SourceToken& token : argument) RETURN_IF_ERROR(Charge(token));
    return Append({string}, hash.after_space);
  }

  Status AppendArgument(const SourceToken& token, size_t index, bool before_paste) {
    const Tokens& argument = arguments_[index];
    // GNU's `, ## __VA_ARGS__` pastes nothing, and drops the comma if there are no arguments.
    if (paste_ && macro_.variadic && index + 1 == arguments_.size() && !left_is_empty_ &&
        out_.back().Is(",")) {
      paste_ = false;
      if (argument.empty()) out_.pop_back();
    }
    if (paste_ || before_paste) return Append(argument, token.after_space);
    std::optional<Tokens>& expanded = expanded_[index];
    if (!expanded) {
      ASSIGN_OR_RETURN(expanded, table_.Expand(argument, depth_ + 1));
    }
    return Append(*expanded, token.after_space);
  }

  Status Append(const Tokens& tokens, bool after_space) {
    for (size_t i = 0; i < tokens.size(); ++i) {
      SourceToken token = tokens[i];
      token.from_macro = true;
      if (i == 0) token.after_space = after_space;
      RETURN_IF_ERROR(Charge(token));
      if (i == 0 && paste_ && !left_is_empty_)
        RETURN_IF_ERROR(Paste(token));
      else
        out_.push_back(token);
    }
    if (!paste_ || !tokens.empty()) left_is_empty_ = tokens.empty();
    paste_ = false;
    return {};
  }

  Status Paste(const SourceToken& right) {
    const SourceToken left = out_.back();
    RETURN_IF_ERROR(Charge(left));
    const std::string text = std::string(left.text).append(right.text);
    const Tokens pasted = Lex(text, table_.store_);
    if (pasted.empty())
      return table_.files_.SyntaxError(use_.line, fmt::format("## makes the comment {}", text));
    out_.pop_back();
    for (const SourceToken& piece : pasted) {
      out_.push_back(left);
      out_.back().text = piece.text;
      out_.back().kind = piece.kind;
      out_.back().no_expansion = false;
    }
    return {};
  }

  MacroTable& table_;
  const Definition& macro_;
  const SourceToken& use_;
  std::vector<Tokens> arguments_;
  std::vector<std::optional<Tokens>> expanded_;
  int depth_;
  Tokens out_;
  bool paste_ = false;         // The previous token of the body was ##.
  bool left_is_empty_ = true;  // The left operand of a ## would have no tokens.
};

Status MacroTable::Define(std::span<const SourceToken> definition, int line) {
  if (definition.empty() || !definition[0].is_word())
    return files_.SyntaxError(line, "#define needs a name");
  Definition macro;
  size_t at = 1;
  macro.takes_arguments =
      definition.size() > 1 && definition[1].Is("(") && !definition[1].after_space;
  if (macro.takes_arguments) {
    for (at = 2; at < definition.size() && !definition[at].Is(")"); ++at) {
      const SourceToken& token = definition[at];
      if (token.Is(",")) continue;
      const bool dots = token.Is("...");
      if (macro.variadic || (!dots && !token.is_word())) break;
      macro.variadic = dots;
      if (dots && definition[at - 1].is_word()) continue;  // GNU's `args...` names the rest.
      const size_t index = macro.parameters.size();
      if (!macro.parameters.emplace(dots ? "__VA_ARGS__" : token.text, index).second) break;
    }
    if (at == definition.size() || !definition[at++].Is(")"))
      return files_.SyntaxError(
          line, fmt::format("the parameters of the macro {} are malformed", definition[0].text));
  }
  macro.body.assign(definition.begin() + static_cast<ptrdiff_t>(at), definition.end());
  macros_[definition[0].text] = std::move(macro);
  return {};
}

// Returns the macro that the token would start. It marks a token that names a disabled macro.
MacroTable::Definition* MacroTable::Lookup(SourceToken& token) {
  if (!token.is_word() || token.no_expansion) return nullptr;
  const auto found = macros_.find(token.text);
  if (found == macros_.end()) return nullptr;
  token.no_expansion = found->second.expanding;
  return token.no_expansion ? nullptr : &found->second;
}

void MacroTable::ExpandBuiltin(SourceToken& token) {
  if (token.Is("__FILE__")) {
    token.kind = TokenKind::kString;
    token.text = store_.Keep(QuoteAsLiteral(files_.Locate(token.line).file));
  } else if (token.Is("__LINE__") || token.Is("__COUNTER__")) {
    const int value = token.Is("__LINE__") ? files_.Locate(token.line).line : counter_++;
    token.kind = TokenKind::kNumber;
    token.text = store_.Keep(std::to_string(value));
  }
}

Result<std::vector<Tokens>> MacroTable::ReadArguments(const SourceToken& name,
                                                      const Definition& macro, Input& input) {
  const size_t wanted = macro.parameters.size();
  std::vector<Tokens> arguments(1);
  input.Take();
  for (int depth = 0;;) {
    if (input.Peek() == nullptr)
      return files_.SyntaxError(
          name.line, fmt::format("the arguments of the macro {} have no closing `)`", name.text));
    SourceToken token = input.Take();
    if (!budget_.Charge(token)) return files_.Rejection(name.line, ExpansionBudget::kSpent);
    depth += token.Is("(") ? 1 : token.Is(")") ? -1 : 0;
    if (depth < 0) break;
    Lookup(token);
    if (depth == 0 && token.Is(",") && !(macro.variadic && arguments.size() == wanted))
      arguments.emplace_back();
    else
      arguments.back().push_back(token);
  }
  if (wanted == 0 && arguments.size() == 1 && arguments[0].empty()) arguments.clear();
  if (macro.variadic && arguments.size() + 1 == wanted) arguments.emplace_back();
  if (arguments.size() != wanted)
    return files_.SyntaxError(name.line, fmt::format("the macro {} takes {} arguments, but got {}",
                                                     name.text, wanted, arguments.size()));
  return arguments;
}

Result<Tokens> MacroTable::Expand(std::span<const SourceToken> tokens, int depth) {
  if (depth > kMaxArgumentDepth && !tokens.empty())
    return files_.Rejection(tokens[0].line, "macro arguments are nested too deeply");
  Input input(tokens);
  Tokens out;
  while (input.Peek() != nullptr) {
    SourceToken token = input.Take();
    Definition* macro = Lookup(token);
    if (macro != nullptr && macro->takes_arguments) {
      const SourceToken* next = input.Peek();
      if (next == nullptr || !next->Is("(")) macro = nullptr;
    }
    if (macro == nullptr) ExpandBuiltin(token);
    if (!budget_.Charge(token)) return files_.Rejection(token.line, ExpansionBudget::kSpent);
    if (macro == nullptr) {
      out.push_back(token);
      continue;
    }
    std::vector<Tokens> arguments;
    if (macro->takes_arguments) {
      ASSIGN_OR_RETURN(arguments, ReadArguments(token, *macro, input));
    }
    ASSIGN_OR_RETURN(const Tokens expansion,
                     Substitution(*this, *macro, token, std::move(arguments), depth).Run());
    input.Push(*macro, expansion);
  }
  return out;
}

std::string SpellTokens(std::span<const SourceToken> tokens) {
  std::string text;
  for (const SourceToken& token : tokens)
    text.append(token.after_space && !text.empty() ? " " : "").append(token.text);
  return text;
}

}  // namespace warpsmith
