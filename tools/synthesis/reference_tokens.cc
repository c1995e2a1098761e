#include "tools/synthesis/reference_tokens.h"

#include <algorithm>
#include <cctype>

namespace warpsmith::synthesis {
namespace {

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsNameCharacter(char c) { return std::isalnum(static_cast<unsigned char>(c)) || c == '_'; }

bool StartsNumber(std::string_view text) {
  return IsDigit(text[0]) || (text[0] == '.' && text.size() > 1 && IsDigit(text[1]));
}

size_t TokenLength(std::string_view text) {
  size_t length = 1;
  if (StartsNumber(text)) {
    const auto continues = [&](char c, char before) {
      return IsNameCharacter(c) || c == '.' ||
             ((c == '-' || c == '+') && (before == 'e' || before == 'E'));
    };
    while (length < text.size() && continues(text[length], text[length - 1])) ++length;
  } else if (IsNameCharacter(text[0])) {
    while (length < text.size() && IsNameCharacter(text[length])) ++length;
  } else if (text[0] == '"' || text[0] == '\'') {
    const std::string_view triple = text[0] == '"' ? R"(""")" : "'''";
    const std::string_view quote = text.starts_with(triple) ? triple : text.substr(0, 1);
    const size_t end = text.find(quote, quote.size());
    length = end == std::string_view::npos ? text.size() : end + quote.size();
  } else {
    for (const std::string_view pair :
         {"**", "//", "->", "<=", ">=", "==", "!=", "+=", "-=", "*=", "/="})
      if (text.starts_with(pair)) length = 2;
  }
  return length;
}

}  // namespace

std::vector<std::string_view> TokenizeReference(std::string_view source) {
  std::vector<std::string_view> tokens;
  int depth = 0;
  while (!source.empty()) {
    const char c = source[0];
    const size_t length =
        c == '#' ? std::min(source.find('\n'), source.size()) : TokenLength(source);
    if (c == '(' || c == '[') ++depth;
    if (c == ')' || c == ']') --depth;
    const bool blank = c == '#' || c == ' ' || c == '\t' || c == '\r' || (c == '\n' && depth > 0);
    if (!blank) tokens.push_back(source.substr(0, length));
    source.remove_prefix(length);
  }
  tokens.emplace_back("\n");
  return tokens;
}

bool IsNameToken(std::string_view token) {
  return !token.empty() && IsNameCharacter(token[0]) && !IsDigit(token[0]);
}

bool IsLiteralToken(std::string_view token) {
  return !token.empty() && (StartsNumber(token) || token[0] == '"' || token[0] == '\'');
}

}  // namespace warpsmith::synthesis
