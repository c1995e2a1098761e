#include "evaluator/source/declarations.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace warpsmith {
namespace {

constexpr int kMaxScopeDepth = 32;
constexpr size_t kMaxScopeBytes = 256;

// The parentheses after these words hold no parameters.
bool TakesOperand(std::string_view word) {
  static const std::set<std::string_view> kWords = {
      "__align__",  "__attribute",       "__attribute__", "__builtin_align__", "__cluster_dims__",
      "__declspec", "__launch_bounds__", "__maxnreg__",   "__typeof__",        "alignas",
      "decltype",   "explicit",          "noexcept",      "requires",          "sizeof"};
  return kWords.contains(word);
}

bool IsTypeKeyword(std::string_view word) {
  static const std::set<std::string_view> kWords = {"auto",   "bool",     "char", "double",
                                                    "float",  "int",      "long", "short",
                                                    "signed", "unsigned", "void"};
  return kWords.contains(word);
}

bool IsQualifierKeyword(std::string_view word) {
  static const std::set<std::string_view> kWords = {"__grid_constant__",
                                                    "__restrict",
                                                    "__restrict__",
                                                    "class",
                                                    "const",
                                                    "enum",
                                                    "final",
                                                    "struct",
                                                    "typename",
                                                    "union",
                                                    "volatile"};
  return kWords.contains(word);
}

bool IsOpeningBracket(const SourceToken& token) {
  return token.Is("(") || token.Is("[") || token.Is("{");
}

bool StartsDeclaration(const SourceToken& token) {
  static const std::set<std::string_view> kWords = {
      "__device__", "__global__", "constexpr", "extern", "static", "template", "void"};
  return token.starts_line && token.column == 0 && kWords.contains(token.text);
}

bool LooksLikeMacro(std::string_view word) {
  return word.size() > 4 && word.find('_') != std::string_view::npos && !word.starts_with('_') &&
         std::ranges::none_of(word, [](char c) { return c >= 'a' && c <= 'z'; });
}

Result<std::vector<size_t>> MatchBrackets(const Tokens& tokens, const SourceFiles& files) {
  std::vector<size_t> partner(tokens.size());
  std::vector<size_t> open;
  const auto closer = [&](size_t at) {
    return tokens[at].Is("(") ? ")" : tokens[at].Is("[") ? "]" : "}";
  };
  for (size_t at = 0; at < tokens.size(); ++at) {
    const SourceToken& token = tokens[at];
    if (IsOpeningBracket(token)) open.push_back(at);
    if (!token.Is(")") && !token.Is("]") && !token.Is("}")) continue;
    if (open.empty())
      return files.SyntaxError(token.line, fmt::format("`{}` closes nothing", token.text));
    const SourceToken& opener = tokens[open.back()];
    if (!token.Is(closer(open.back())))
      return files.SyntaxError(
          token.line,
          fmt::format("expected `{}` before `{}`, to close the `{}` on {}", closer(open.back()),
                      token.text, opener.text, files.Describe(opener.line)));
    partner[at] = open.back();
    partner[open.back()] = at;
    open.pop_back();
  }
  if (open.empty()) return partner;
  return files.SyntaxError(
      tokens[open.back()].line,
      fmt::format("`{}` has no closing `{}`", tokens[open.back()].text, closer(open.back())));
}

// Updates the number of open template argument lists for the token at `at`. Returns the number of
// tokens that it has consumed, which is 0 unless they are angle brackets or a shift.
size_t TrackAngles(const Tokens& tokens, size_t at, int& angles) {
  if (tokens[at].Is("<")) {
    if (at + 1 < tokens.size() && tokens[at + 1].Is("<")) return 2;
    if (at > 0 && tokens[at - 1].is_word()) ++angles;
    return 1;
  }
  if (!tokens[at].Is(">") || angles == 0) return 0;
  --angles;
  return 1;
}

// Reads one function, variable, class or typedef.
class DeclarationScanner {
 public:
  DeclarationScanner(const ParsedUnit& unit, size_t begin, size_t limit)
      : tokens_(unit.tokens), partner_(unit.partner), at_(begin), limit_(limit) {
    found_.begin = begin;
  }

  Declaration Run() {
    while (at_ < limit_ && !done_) Step();
    found_.end = at_;
    if (is_alias_) {
      found_.kind = DeclarationKind::kAlias;
    } else if (found_.parameters != 0) {
      found_.kind = DeclarationKind::kFunction;
    } else {
      found_.kind = declares_type_ ? DeclarationKind::kType : DeclarationKind::kVariable;
    }
    if (found_.kind == DeclarationKind::kFunction) {
      found_.names = {tokens_[found_.name].text};
      if (!qualifier_.empty()) found_.names.push_back(qualifier_);
    }
    return std::move(found_);
  }

 private:
  const SourceToken& Ahead(size_t count) const {
    return tokens_[std::min(at_ + count, tokens_.size() - 1)];
  }

  void Step() {
    const SourceToken& token = tokens_[at_];
    if (in_initializer_ && StartsDeclaration(token)) {
      done_ = true;  // The semicolon is missing, which a compiler reports.
    } else if (token.Is(";")) {
      declares_type_ = declares_type_ || (class_key_ && words_ == 1);
      AddName();
      done_ = true;
      ++at_;
    } else if (token.Is("{")) {
      Braces();
    } else if (token.Is("(") && !in_initializer_ && angles_ == 0) {
      Parentheses();
    } else if (IsOpeningBracket(token)) {
      if (angles_ == 0 && !Ahead(1).Is("[")) AddName();
      at_ = partner_[at_] + 1;
    } else if (const size_t taken = TrackAngles(tokens_, at_, angles_)) {
      at_ += taken;
    } else {
      if (angles_ == 0 && token.is_word() && !in_initializer_) Word();
      if (angles_ == 0 && !token.is_word()) Punctuator();
      ++at_;
    }
  }

  void AddName() {
    if (has_word_ && !in_initializer_ && found_.parameters == 0)
      found_.names.push_back(tokens_[word_].text);
    has_word_ = false;
  }

  bool NoteSpecifier(std::string_view word) {
    static constexpr std::pair<std::string_view, bool Declaration::*> kFlags[] = {
        {"__global__", &Declaration::global},      {"__device__", &Declaration::device},
        {"__constant__", &Declaration::device},    {"__managed__", &Declaration::device},
        {"__shared__", &Declaration::shared},      {"__host__", &Declaration::host},
        {"const", &Declaration::is_const},         {"constexpr", &Declaration::is_constexpr},
        {"consteval", &Declaration::is_constexpr}, {"concept", &Declaration::is_constexpr},
        {"extern", &Declaration::is_extern},       {"virtual", &Declaration::is_virtual}};
    for (const auto& [keyword, flag] : kFlags)
      if (word == keyword) return found_.*flag = true;
    return false;
  }

  void Word() {
    const std::string_view word = tokens_[at_].text;
    if (NoteSpecifier(word) || found_.parameters != 0) return;
    if (word == "template") {
      const bool header = Ahead(1).Is("<");
      found_.is_instantiation = found_.is_instantiation || (!header && words_ == 0);
      found_.is_template = true;
      found_.is_specialization = found_.is_specialization || (header && Ahead(2).Is(">"));
    } else if (word == "typedef" || word == "using") {
      is_alias_ = true;
    } else if (word == "struct" || word == "class" || word == "union" || word == "enum") {
      class_key_ = true;
      is_enum_ = is_enum_ || word == "enum";
      words_ = 0;
    } else if (word == "operator") {
      Operator();
    } else if (TakesOperand(word) && Ahead(1).Is("(")) {
      at_ = partner_[at_ + 1];
    } else if (!IsQualifierKeyword(word) && !in_bases_) {
      const bool qualified = has_word_ && tokens_[at_ - 1].Is("::");
      const bool destructor = has_word_ && tokens_[at_ - 1].Is("~") && tokens_[at_ - 2].Is("::");
      qualifier_ = qualified || destructor ? tokens_[word_].text : "";
      word_ = at_;
      has_word_ = true;
      words_ += qualified ? 0 : 1;
    }
  }

  // Moves to the last token of the operator's name.
  void Operator() {
    qualifier_ = has_word_ && tokens_[at_ - 1].Is("::") ? tokens_[word_].text : "";
    found_.is_operator = has_word_ = true;
    word_ = at_;
    if (Ahead(1).Is("(")) at_ = partner_[at_ + 1];
    while (at_ + 1 < limit_ && !Ahead(1).Is("(") && !Ahead(1).Is(";") && !Ahead(1).Is("{"))
      at_ = Ahead(1).Is("[") ? partner_[at_ + 1] : at_ + 1;
  }

  void Punctuator() {
    const SourceToken& token = tokens_[at_];
    if (token.Is("=")) {
      found_.is_defaulted = Ahead(1).Is("default") || Ahead(1).Is("delete");
      AddName();
      in_initializer_ = true;
    } else if (token.Is(",") && !in_bases_) {
      AddName();
      in_initializer_ = false;
    } else if (token.Is(":") && !in_initializer_) {
      in_bases_ = class_key_ || found_.parameters != 0;
    } else if (token.Is("*") && !in_initializer_ && found_.parameters == 0) {
      found_.is_const = false;  // Only a `const` after it makes the pointer itself constant.
    }
  }

  void Parentheses() {
    const size_t close = partner_[at_];
    const SourceToken& first = Ahead(1);
    const bool declarator = !found_.is_operator && (first.Is("*") || first.Is("&"));
    const bool value =
        !first.is_word() && !first.Is(")") && !first.Is("::") && !first.Is("...") && !first.Is("[");
    if (found_.parameters != 0 || in_bases_) {
      // These are a member's initializer or an operand of noexcept.
    } else if (declarator) {
      size_t name = close - 1;
      if (tokens_[name].Is("]")) name = partner_[name] - 1;
      found_.names.push_back(tokens_[name].text);
      has_word_ = false;
    } else if (is_alias_ || value) {
      AddName();
    } else if (has_word_) {
      found_.name = word_;
      found_.parameters = at_;
    }
    at_ = close + 1;
  }

  void Braces() {
    const size_t open = at_;
    at_ = partner_[open] + 1;
    if (in_initializer_) return;
    angles_ = 0;
    if (found_.parameters != 0) {
      const SourceToken& before = tokens_[open - 1];
      done_ = !in_bases_ || !(before.is_word() || before.Is(">"));
      if (done_) found_.body = open;
      return;
    }
    const bool defines_type = class_key_ && words_ <= 1 && !declares_type_;
    if (defines_type && has_word_ && tokens_[word_ + 1].Is("<")) found_.is_specialization = true;
    AddName();
    if (!defines_type) return;
    declares_type_ = true;
    in_bases_ = class_key_ = false;
    if (!is_enum_) found_.body = open;
    for (size_t i = open; is_enum_ && i + 1 < at_; ++i)
      if ((i == open || tokens_[i].Is(",")) && tokens_[i + 1].is_word())
        found_.names.push_back(tokens_[i + 1].text);
  }

  const Tokens& tokens_;
  const std::vector<size_t>& partner_;
  size_t at_;
  size_t limit_;
  Declaration found_;
  size_t word_ = 0;  // This is the last word that could be the declared name.
  std::string_view qualifier_;
  int words_ = 0;
  int angles_ = 0;
  bool has_word_ = false;
  bool class_key_ = false;
  bool declares_type_ = false;
  bool is_enum_ = false;
  bool is_alias_ = false;
  bool in_initializer_ = false;
  bool in_bases_ = false;  // The scanner is in a list of base classes or member initializers.
  bool done_ = false;
};

class ScopeParser {
 public:
  ScopeParser(const ParsedUnit& unit, const SourceFiles& files, TokenStore& store)
      : unit_(unit), tokens_(unit.tokens), files_(files), store_(store) {}

  struct Scope {
    std::string_view name;
    int depth = 0;
    bool is_class = false;
  };

  Status Parse(size_t at, size_t limit, const Scope& scope, std::vector<Declaration>& out) {
    if (scope.depth > kMaxScopeDepth || scope.name.size() > kMaxScopeBytes)
      return files_.SyntaxError(tokens_[at - 1].line, "namespaces and classes nest too deeply");
    while (at < limit) {
      if (const size_t open = scope.is_class ? 0 : OpenedScope(at, limit)) {
        RETURN_IF_ERROR(ParseNamespace(at, open, scope, out));
        at = unit_.partner[open] + 1;
        continue;
      }
      Declaration found = Read(at, limit, scope.is_class);
      found.scope = scope.name;
      if (found.body != 0 && found.kind != DeclarationKind::kFunction)
        RETURN_IF_ERROR(Parse(found.body + 1, unit_.partner[found.body],
                              {scope.name, scope.depth + 1, true}, found.members));
      at = found.end;
      out.push_back(std::move(found));
    }
    return {};
  }

 private:
  // Returns the `{` of the namespace or linkage block that starts at `at`, or 0.
  size_t OpenedScope(size_t at, size_t limit) const {
    if (at + 2 >= limit) return 0;
    if (tokens_[at].Is("extern"))
      return tokens_[at + 1].kind == TokenKind::kString && tokens_[at + 2].Is("{") ? at + 2 : 0;
    if (tokens_[at].Is("inline")) ++at;
    if (!tokens_[at].Is("namespace")) return 0;
    while (at < limit && (tokens_[at].is_word() || tokens_[at].Is("::"))) ++at;
    return at < limit && tokens_[at].Is("{") ? at : 0;
  }

  Status ParseNamespace(size_t begin, size_t open, const Scope& outer,
                        std::vector<Declaration>& out) {
    const bool linkage = tokens_[begin].Is("extern");
    Declaration start =
        Simple(linkage ? DeclarationKind::kLinkage : DeclarationKind::kScope, begin, open + 1);
    start.scope = outer.name;
    std::string name(outer.name);
    for (size_t at = begin; !linkage && at < open; ++at) {
      if (!tokens_[at].is_word() || tokens_[at].Is("namespace") || tokens_[at].Is("inline"))
        continue;
      start.names.push_back(tokens_[at].text);
      name.append(tokens_[at].text).append("::");
    }
    const size_t close = unit_.partner[open];
    const Declaration finish = Simple(start.kind, close, close + 1);
    out.push_back(std::move(start));
    RETURN_IF_ERROR(Parse(open + 1, close, {store_.Keep(name), outer.depth + 1, false}, out));
    out.push_back(finish);
    return {};
  }

  static Declaration Simple(DeclarationKind kind, size_t begin, size_t end) {
    Declaration found;
    found.kind = kind;
    found.begin = begin;
    found.end = end;
    return found;
  }

  size_t AfterSemicolon(size_t at, size_t limit) const {
    while (at < limit && !tokens_[at].Is(";"))
      at = IsOpeningBracket(tokens_[at]) ? unit_.partner[at] + 1 : at + 1;
    return std::min(at + 1, limit);
  }

  Declaration Read(size_t at, size_t limit, bool in_class) const {
    const auto ahead = [&](size_t count) -> const SourceToken& {
      return tokens_[std::min(at + count, limit - 1)];
    };
    const SourceToken& first = tokens_[at];
    if (first.kind == TokenKind::kPragma) return Simple(DeclarationKind::kPragma, at, at + 1);
    if (first.Is(";") || first.Is("static_assert"))
      return Simple(DeclarationKind::kOther, at, AfterSemicolon(at, limit));
    if ((first.Is("public") || first.Is("private") || first.Is("protected")) && ahead(1).Is(":"))
      return Simple(DeclarationKind::kOther, at, at + 2);
    const bool directive = first.Is("using") && ahead(1).Is("namespace");
    if (directive || first.Is("namespace")) {
      Declaration found =
          Simple(directive ? DeclarationKind::kUsingNamespace : DeclarationKind::kAlias, at,
                 AfterSemicolon(at, limit));
      found.names = {ahead(!directive ? 1 : ahead(2).Is("::") ? 3 : 2).text};
      return found;
    }
    if (!in_class && first.is_word() && LooksLikeMacro(first.text) && ahead(1).Is("(")) {
      size_t end = unit_.partner[at + 1] + 1;
      if (end < limit && tokens_[end].Is("{")) end = unit_.partner[end] + 1;
      return Simple(DeclarationKind::kOther, at, end);
    }
    return DeclarationScanner(unit_, at, limit).Run();
  }

  const ParsedUnit& unit_;
  const Tokens& tokens_;
  const SourceFiles& files_;
  TokenStore& store_;
};

// Reads the parameter that starts at `at`, and moves `at` to the comma or bracket after it.
FunctionParameter ReadParameter(const ParsedUnit& unit, size_t& at, size_t close) {
  const Tokens& tokens = unit.tokens;
  FunctionParameter parameter;
  bool has_type = false;
  int angles = 0;
  while (at < close && (angles > 0 || !tokens[at].Is(","))) {
    const SourceToken& token = tokens[at];
    const size_t here = at;
    const size_t taken = TrackAngles(tokens, at, angles);
    at = IsOpeningBracket(token) ? unit.partner[at] + 1 : at + std::max<size_t>(taken, 1);
    if (angles > 0 || parameter.name_position != 0) continue;
    parameter.pack = parameter.pack || token.Is("...");
    parameter.pointer = parameter.pointer || token.Is("*") || token.Is("[");
    if (token.Is("=") || (token.Is("[") && !tokens[here + 1].Is("["))) {
      parameter.name_position = here;
    } else if (token.Is("(") && (tokens[here + 1].Is("*") || tokens[here + 1].Is("&"))) {
      parameter.name_position = at - 1;
      parameter.name = tokens[at - 2].is_word() ? tokens[at - 2].text : "";
    } else if (token.is_word() && !IsQualifierKeyword(token.text)) {
      const bool is_name = has_type && !IsTypeKeyword(token.text) && !tokens[here - 1].Is("::") &&
                           !TakesOperand(token.text);
      if (is_name) parameter.name = token.text;
      has_type = true;
    }
  }
  at = std::min(at, close);
  if (parameter.name_position == 0) parameter.name_position = at;
  return parameter;
}

}  // namespace

Result<ParsedUnit> ParseDeclarations(Tokens tokens, const SourceFiles& files, TokenStore& store) {
  ParsedUnit unit;
  ASSIGN_OR_RETURN(unit.partner, MatchBrackets(tokens, files));
  unit.tokens = std::move(tokens);
  std::vector<Declaration> declarations;
  RETURN_IF_ERROR(ScopeParser(unit, files, store).Parse(0, unit.tokens.size(), {}, declarations));
  unit.declarations = std::move(declarations);
  return unit;
}

std::vector<FunctionParameter> ParametersOf(const ParsedUnit& unit, const Declaration& function) {
  const size_t close = unit.partner[function.parameters];
  size_t at = function.parameters + 1;
  std::vector<FunctionParameter> parameters;
  if (at + 1 == close && unit.tokens[at].Is("void")) return parameters;
  for (; at < close; ++at) parameters.push_back(ReadParameter(unit, at, close));
  return parameters;
}

}  // namespace warpsmith
