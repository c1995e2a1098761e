#include "devices/device/device_code.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace warpsmith {
namespace {

struct Token {
  std::string_view text;
  int line;
};

using Names = std::set<std::string, std::less<>>;

// Without directives.
std::vector<Token> Tokens(const StrippedText& stripped) {
  const std::string& code = stripped.code;
  std::vector<Token> tokens;
  bool line_start = true;
  for (size_t i = 0; i < code.size();) {
    const char c = code[i];
    if (c == '\n') line_start = true;
    if (std::isspace(static_cast<unsigned char>(c))) {
      ++i;
      continue;
    }
    if (line_start && (c == '#' || code.compare(i, 2, "%:") == 0)) {
      i = std::min(code.find('\n', i), code.size());
      continue;
    }
    line_start = false;
    const size_t end = std::max(SkipWord(code, i), i + 1);
    tokens.push_back({std::string_view(code).substr(i, end - i), stripped.line[i]});
    i = end;
  }
  return tokens;
}

// Walks the scopes in which functions can be defined: files, namespaces, classes.
class HostCodeFinder {
 public:
  HostCodeFinder(std::vector<Token> tokens, Names qualifiers, Names macros)
      : tokens_(std::move(tokens)),
        qualifiers_(std::move(qualifiers)),
        macros_(std::move(macros)) {}

  std::optional<std::string> Find() {
    int depth = 0;
    for (const Token& token : tokens_) {
      depth += token.text == "{" ? 1 : token.text == "}" ? -1 : 0;
      if (depth < 0)
        return fmt::format("the code after an unmatched closing brace (line {})", token.line);
    }
    if (depth == 0) Walk();
    return found_;
  }

 private:
  enum class Body { kScope, kSkip, kInitializer };

  // From scope to scope without recursion: a hostile text nests them as deep as it is long. A
  // declaration is nothing to remember across a scope: one begins and ends between declarations.
  void Walk() {
    std::vector<Token> declaration;
    std::vector<bool> in_class = {false};
    int parens = 0;
    while (at_ < tokens_.size() && !found_) {
      const Token token = tokens_[at_++];
      if (token.text == "(") ++parens;
      if (token.text == ")") --parens;
      if (token.text == "}") {
        parens = 0;
        if (in_class.size() > 1) in_class.pop_back();
        declaration.clear();
      } else if (token.text == ";" && parens == 0) {
        if (!in_class.back()) CheckVariable(declaration);
        declaration.clear();
      } else if (token.text == "{") {
        const Body body = Classify(declaration, parens);
        if (body != Body::kScope) SkipBody();
        if (body == Body::kScope)
          in_class.push_back(!Has(declaration, "namespace") && !Has(declaration, "extern"));
        if (body != Body::kInitializer) declaration.clear();
        if (body == Body::kSkip) SkipMemberInitializers();
      } else {
        declaration.push_back(token);
      }
    }
  }

  void SkipBody() {
    for (int depth = 1; at_ < tokens_.size() && depth > 0; ++at_)
      depth += tokens_[at_].text == "{" ? 1 : tokens_[at_].text == "}" ? -1 : 0;
  }

  // In `S() : a{0}, b(1) {}` the first braces are not the body, and `b` is not a function.
  void SkipMemberInitializers() {
    while (at_ < tokens_.size() && tokens_[at_].text == ",") {
      while (at_ < tokens_.size() && tokens_[at_].text != "{" && tokens_[at_].text != ";") ++at_;
      if (at_ == tokens_.size() || tokens_[at_++].text == ";") return;
      SkipBody();
      while (at_ < tokens_.size() && tokens_[at_].text == ")") ++at_;
    }
  }

  static bool Has(const std::vector<Token>& declaration, std::string_view word) {
    return std::any_of(declaration.begin(), declaration.end(),
                       [&](const Token& t) { return t.text == word; });
  }

  // Only what is one for sure: two words or more, none of which could make it something else.
  void CheckVariable(const std::vector<Token>& declaration) {
    static const std::set<std::string_view> excuses = {"__constant__",
                                                       "__shared__",
                                                       "__managed__",
                                                       "const",
                                                       "constexpr",
                                                       "typedef",
                                                       "using",
                                                       "template",
                                                       "namespace",
                                                       "struct",
                                                       "class",
                                                       "union",
                                                       "enum",
                                                       "friend",
                                                       "operator",
                                                       "concept",
                                                       "static_assert",
                                                       "return",
                                                       "thread_local",
                                                       "(",
                                                       "["};
    const Token* name = nullptr;
    int words = 0;
    for (const Token& token : declaration) {
      // After the body of `typedef struct {...} A, *B;` only the names remain.
      if (token.text == "=" || (token.text == "," && words < 2)) break;
      // What a macro stands for is not read here.
      if (qualifiers_.count(token.text) || macros_.count(token.text)) return;
      if (token.text == "[" && words >= 2) break;
      if (excuses.count(token.text)) return;
      if (IsIdentifierCharacter(token.text.front())) name = &token, ++words;
    }
    if (words >= 2) found_ = fmt::format("{} (line {})", name->text, name->line);
  }

  Body Classify(const std::vector<Token>& declaration, int parens) {
    if (parens != 0) return Body::kInitializer;
    if (Has(declaration, "namespace")) return Body::kScope;
    if (declaration.size() <= 3 && Has(declaration, "extern")) return Body::kScope;
    const bool marked = std::any_of(declaration.begin(), declaration.end(),
                                    [&](const Token& t) { return qualifiers_.contains(t.text); });
    const Token* name = FunctionName(declaration);
    if (name == nullptr) {
      const bool type =
          Has(declaration, "struct") || Has(declaration, "class") || Has(declaration, "union");
      return type && !Has(declaration, "enum") && !Has(declaration, "=") ? Body::kScope
                                                                         : Body::kInitializer;
    }
    if (!marked && !Has(declaration, "=") && !Has(declaration, "enum"))
      found_ = fmt::format("{} (line {})", name->text, name->line);
    return Body::kSkip;
  }

  // The identifier before the first bracket that is not an attribute's. In the head of a class,
  // a macro such as ALIGN(16) is not a name either.
  const Token* FunctionName(const std::vector<Token>& declaration) const {
    constexpr std::array<std::string_view, 12> kNotNames = {
        "__launch_bounds__", "__align__",         "alignas",     "__attribute__",
        "decltype",          "noexcept",          "enable_if_t", "sizeof",
        "__maxnreg__",       "__builtin_align__", "_Pragma",     "requires"};
    const bool of_class = Has(declaration, "struct") || Has(declaration, "class") ||
                          Has(declaration, "union") || Has(declaration, "enum");
    int angles = 0, nested = 0;
    for (size_t i = 0; i < declaration.size(); ++i) {
      const std::string_view text = declaration[i].text;
      if (nested == 0 && text == "<") ++angles;
      if (nested == 0 && text == ">" && angles > 0) --angles;
      if (text == ")" || text == "]") --nested;
      if (text == "[") ++nested;
      if (text != "(") continue;
      ++nested;
      if (i == 0 || nested > 1 || angles > 0) continue;
      const std::string_view before = declaration[i - 1].text;
      if (of_class && macros_.contains(before) && !qualifiers_.contains(before)) continue;
      const bool is_name = std::find(kNotNames.begin(), kNotNames.end(), before) == kNotNames.end();
      if (is_name && IsIdentifierCharacter(before.front())) return &declaration[i - 1];
      if (!IsIdentifierCharacter(before.front()) && before != ">")
        return &declaration[i - 1];  // operator+
    }
    return nullptr;
  }

  std::vector<Token> tokens_;
  Names qualifiers_, macros_;
  size_t at_ = 0;
  std::optional<std::string> found_;
};

// The words that the text's own macros are named by, and each's body.
struct Macro {
  int line;
  std::string name, body;
};
std::vector<Macro> Macros(const StrippedText& stripped) {
  std::vector<Macro> macros;
  for (const Directive& directive : Directives(stripped)) {
    if (directive.name != "define" && directive.name != "undef") continue;
    const std::string& rest = directive.rest;
    const size_t at = std::min(rest.find_first_not_of(" \t"), rest.size());
    const size_t end = SkipWord(rest, at);
    macros.push_back({directive.line, rest.substr(at, end - at), rest.substr(end)});
  }
  return macros;
}

// Adds every macro whose body holds a qualifier, directly or through other macros.
void AddQualifierMacros(const std::vector<Macro>& macros, Names& qualifiers) {
  std::multimap<std::string_view, std::string_view> users;  // From a word to the macros with it.
  for (const Macro& macro : macros) {
    const std::string_view body = macro.body;
    for (size_t at = 0, end = 0; at < body.size(); at = ++end) {
      while (end < body.size() && IsIdentifierCharacter(body[end])) ++end;
      if (end > at) users.emplace(body.substr(at, end - at), macro.name);
    }
  }
  std::vector<std::string_view> pending(qualifiers.begin(), qualifiers.end());
  while (!pending.empty()) {
    const auto [first, last] = users.equal_range(pending.back());
    pending.pop_back();
    for (auto user = first; user != last; ++user)
      if (qualifiers.emplace(user->second).second) pending.push_back(user->second);
  }
}

bool BracketsMatch(std::string_view text) {
  std::string open;
  for (const char c : text) {
    if (c == '(' || c == '[') open.push_back(c == '(' ? ')' : ']');
    if (c != ')' && c != ']') continue;
    if (open.empty() || open.back() != c) return false;
    open.pop_back();
  }
  return open.empty();
}

bool IsReserved(std::string_view name) {
  constexpr std::array<std::string_view, 3> kOffered = {"warpsmith_sum", "warpsmith_max",
                                                        "warpsmith_min"};
  return name.starts_with("warpsmith_") &&
         std::find(kOffered.begin(), kOffered.end(), name) == kOffered.end();
}

// Attributes that change neither where code lies nor what an assembler reads.
bool IsHarmlessAttribute(std::string_view name) {
  static const std::set<std::string_view> names = {
      "aligned", "always_inline", "const",        "deprecated", "fallthrough",      "flatten",
      "likely",  "may_alias",     "maybe_unused", "noinline",   "nodiscard",        "noreturn",
      "packed",  "pure",          "unlikely",     "unused",     "no_unique_address"};
  if (name.size() > 4 && name.starts_with("__") && name.ends_with("__"))
    name = name.substr(2, name.size() - 4);
  return names.count(name) != 0;
}

// `list`: what stands between (( and )), or [[ and ]]. The names outside of its brackets are
// attributes.
std::optional<std::string> ForbiddenAttribute(std::string_view list, const Names& macros) {
  int depth = 0;
  for (size_t at = 0; at < list.size();) {
    const size_t end = SkipWord(list, at);
    if (end > at) {
      const std::string name(list.substr(at, end - at));
      if (depth == 0 && (!IsHarmlessAttribute(name) || macros.count(name))) return name;
      at = end;
      continue;
    }
    depth += list[at] == '(' ? 1 : list[at] == ')' ? -1 : 0;
    ++at;
  }
  return std::nullopt;
}

// From the bracket at `open` on, to its partner.
std::string_view Bracketed(std::string_view code, size_t open) {
  const char begin = code[open], end = begin == '(' ? ')' : ']';
  int depth = 0;
  for (size_t at = open; at < code.size(); ++at) {
    depth += code[at] == begin ? 1 : code[at] == end ? -1 : 0;
    if (depth == 0) return code.substr(open + 1, at - open - 1);
  }
  return code.substr(open + 1);
}

std::optional<Rejected> CheckAttributes(const StrippedText& stripped, const Names& macros) {
  const std::string_view code = stripped.code;
  const auto refuse = [&](size_t at, std::string_view name) {
    return Rejected{
        fmt::format("line {}: the attribute {} is not allowed", stripped.line[at], name)};
  };
  for (size_t at = 0; at < code.size(); ++at) {
    size_t list = code.size();
    if (code[at] == '[') {
      const size_t next = SkipSpaces(code, at + 1);
      if (next < code.size() && code[next] == '[') list = next;
    } else if (code.compare(at, 2, "<:") == 0 && code.compare(at, 3, "<::") != 0) {
      return Rejected{fmt::format("line {}: write [ for <:", stripped.line[at])};
    } else if (IsIdentifierCharacter(code[at]) &&
               (at == 0 || !IsIdentifierCharacter(code[at - 1]))) {
      const size_t end = SkipWord(code, at);
      const std::string_view word = code.substr(at, end - at);
      if (word != "__attribute__" && word != "__attribute" && word != "__declspec") continue;
      const size_t open = SkipSpaces(code, end), second = SkipSpaces(code, open + 1);
      if (second >= code.size() || code[open] != '(' || code[second] != '(' || word == "__declspec")
        return refuse(at, word);
      list = second;
    }
    if (list < code.size())
      if (const auto name = ForbiddenAttribute(Bracketed(code, list), macros))
        return refuse(at, *name);
  }
  return std::nullopt;
}

// _Pragma can do what #pragma can: it takes one plain string that says no GCC but unroll.
std::optional<Rejected> CheckPragmaOperators(const StrippedText& stripped) {
  const std::string_view code = stripped.code;
  for (size_t at = code.find("_Pragma"); at != std::string_view::npos;
       at = code.find("_Pragma", at + 1)) {
    const size_t open = code.find_first_not_of(" \t\n", at + 7);
    const size_t quote =
        open == std::string_view::npos ? open : code.find_first_not_of(" \t\n", open + 1);
    const auto literal = stripped.literals.find(quote);
    const size_t end = literal == stripped.literals.end()
                           ? std::string_view::npos
                           : code.find_first_not_of(" \t\n", code.find('"', quote + 1) + 1);
    if (end == std::string_view::npos || code[open] != '(' || code[end] != ')')
      return Rejected{fmt::format("line {}: _Pragma takes one plain string", stripped.line[at])};
    const size_t word = literal->second.find_first_not_of(" \t");
    if (word != std::string::npos && literal->second.compare(word, 3, "GCC") == 0 &&
        literal->second.find("unroll") == std::string::npos)
      return Rejected{
          fmt::format("line {}: _Pragma(\"GCC ...\") is not allowed", stripped.line[at])};
  }
  return std::nullopt;
}

}  // namespace

bool CanPaste(const StrippedText& stripped, std::string_view word) {
  const std::string& code = stripped.code;
  if (code.find("##") == std::string::npos && code.find("%:%:") == std::string::npos) return false;
  Names pieces;
  for (size_t at = 0; at < code.size();) {
    const size_t end = SkipWord(code, at);
    if (end > at && end - at < word.size()) pieces.emplace(code.substr(at, end - at));
    at = end + 1;
  }
  // made[n]: the word's first n letters are pieces, one after another.
  std::vector<bool> made(word.size() + 1);
  made[0] = true;
  for (size_t begin = 0; begin < word.size(); ++begin)
    for (size_t end = begin + 1; made[begin] && end <= word.size(); ++end)
      if (pieces.count(word.substr(begin, end - begin))) made[end] = true;
  return made[word.size()];
}

std::optional<std::string> FindHostCode(const StrippedText& stripped) {
  // Both compilers take a constexpr function for device code.
  Names qualifiers = {"__device__", "__global__", "constexpr", "consteval"}, names;
  const std::vector<Macro> macros = Macros(stripped);
  for (const Macro& macro : macros) names.insert(macro.name);
  AddQualifierMacros(macros, qualifiers);
  return HostCodeFinder(Tokens(stripped), std::move(qualifiers), std::move(names)).Find();
}

std::optional<Rejected> CheckDeviceCode(const StrippedText& stripped) {
  for (const char* word : {"__has_include", "__has_include_next", "__has_embed"}) {
    if (const auto line = FindToken(stripped, word))
      return Rejected{fmt::format("line {}: {} is not allowed", *line, word)};
    if (CanPaste(stripped, word))
      return Rejected{fmt::format("{}, which ## could make here, is not allowed", word)};
  }
  for (const char* word : {"_Pragma", "__attribute__", "__attribute", "__declspec"})
    if (CanPaste(stripped, word))
      return Rejected{fmt::format("{} is not allowed to be made by ##", word)};
  if (const auto line = FindToken(stripped, "<<<"))
    return Rejected{fmt::format(
        "line {}: launches from code (<<<...>>>) are not allowed: name the launch in the plan",
        *line)};

  // A compiler could quote the lines of a file that the text says it is.
  for (const Directive& directive : Directives(stripped)) {
    const std::string word = directive.name + directive.rest;
    const size_t first = word.find_first_not_of(" \t");
    const bool marker =
        first != std::string::npos && !std::isalpha(static_cast<unsigned char>(word[first]));
    if (directive.name == "line" || marker)
      return Rejected{fmt::format("line {}: #line is not allowed", directive.line)};
  }

  Names macros;
  for (const Macro& macro : Macros(stripped)) {
    macros.insert(macro.name);
    if (macro.name.starts_with("warpsmith") || macro.name.starts_with("WARPSMITH"))
      return Rejected{fmt::format("line {}: {}: names that begin with warpsmith are reserved",
                                  macro.line, macro.name)};
    // Else a macro could close the brackets that it is used in.
    if (!BracketsMatch(macro.body))
      return Rejected{fmt::format("line {}: the brackets of the macro {} do not match", macro.line,
                                  macro.name)};
  }
  for (size_t at = stripped.code.find("warpsmith_"); at != std::string::npos;
       at = stripped.code.find("warpsmith_", at + 1)) {
    const size_t end = SkipWord(stripped.code, at);
    const std::string name = stripped.code.substr(at, end - at);
    if ((at == 0 || !IsIdentifierCharacter(stripped.code[at - 1])) && IsReserved(name))
      return Rejected{fmt::format("line {}: {}: names that begin with warpsmith are reserved",
                                  stripped.line[at], name)};
  }
  if (auto rejected = CheckPragmaOperators(stripped)) return rejected;
  if (auto rejected = CheckAttributes(stripped, macros)) return rejected;
  if (const auto name = FindHostCode(stripped))
    return Rejected{
        fmt::format("host code is not allowed: {}: a candidate is device code only; mark helper "
                    "functions __device__, and variables __device__, __constant__ or const",
                    *name)};
  return std::nullopt;
}

}  // namespace warpsmith
