#include "evaluator/compiler/prelude_names.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "common/model/candidates/lexer.h"

namespace warpsmith {

std::vector<std::string> CalledPreludeNames(std::string_view code) {
  TokenStore store;
  const Tokens tokens = Lex(code, store);
  std::set<std::string> called, qualified;
  for (size_t i = 1; i + 1 < tokens.size(); ++i) {
    const SourceToken &before = tokens[i - 1], &token = tokens[i], &after = tokens[i + 1];
    if (!token.is_word() || std::ranges::count(kPreludeNames, token.text) == 0) continue;
    // Variables often have these names, and are compared with `<`.
    const bool is_template = !token.text.ends_with("_id") && !token.text.starts_with("thread_");
    if (before.Is(".") || before.Is("->") || before.Is("::"))
      qualified.emplace(token.text);
    else if (after.Is("(") || (is_template && after.Is("<")))
      called.emplace(token.text);
  }
  std::vector<std::string> names;
  std::ranges::set_difference(called, qualified, std::back_inserter(names));
  return names;
}

std::set<std::string> NamesInFallbackBranches(std::string_view source) {
  TokenStore store;
  const Tokens tokens = Lex(source, store);
  std::set<std::string> names;
  int depth = 0;  // It counts the open conditionals, from that `#ifdef` on.
  bool in_fallback = false;
  for (size_t i = 1; i + 1 < tokens.size(); ++i) {
    const SourceToken& token = tokens[i];
    if (!tokens[i - 1].Is("#") || !tokens[i - 1].starts_line) {
      if (in_fallback && std::ranges::count(kPreludeNames, token.text) > 0)
        names.emplace(token.text);
    } else if (depth == 0) {
      if (token.Is("ifdef") && tokens[i + 1].Is(R"(WARPSMITH_HAS_PRELUDE)")) depth = 1;
    } else if (token.text.starts_with("if")) {
      ++depth;
    } else if (token.Is("else") && depth == 1) {
      in_fallback = true;
    } else if (token.Is("endif") && --depth == 0) {
      in_fallback = false;
    }
  }
  return names;
}

std::string WithOriginalNames(std::string text) {
  for (size_t at = 0; (at = text.find(kRenamedSuffix, at)) != std::string::npos;)
    text.erase(at, kRenamedSuffix.size());
  return text;
}

}  // namespace warpsmith
