// Splits CUDA C++ source into preprocessing tokens. Pure, and linear in the source.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/text.h"

namespace warpsmith {

enum class TokenKind : uint8_t {
  kWord,
  kNumber,
  kString,  // A raw string is converted to an ordinary one, so no token contains a line break.
  kCharacter,
  kPunctuator,  // `<<` and `>>` are two tokens each, because they also nest template arguments.
  kPragma,      // The preprocessor makes this token from a pragma. Its text is the pragma's words.
  kInvalid,     // This token is an error unless a branch that is not taken contains it.
};

struct SourceToken {
  std::string_view text;
  int line = 0;  // This is the line in the whole candidate.
  int column = 0;
  TokenKind kind = TokenKind::kPunctuator;
  bool starts_line = false;
  bool after_space = false;
  bool from_macro = false;
  bool no_expansion = false;  // The token names a macro but appeared in that macro's own expansion.

  bool Is(std::string_view other) const { return text == other && kind != TokenKind::kPragma; }
  bool is_word() const { return kind == TokenKind::kWord; }
};

using Tokens = std::vector<SourceToken>;

// Owns the characters that tokens refer to, and must outlive them.
class TokenStore {
 public:
  std::string_view Keep(std::string text) { return texts_.emplace_back(std::move(text)); }

 private:
  std::deque<std::string> texts_;
};

// Joins continued lines, drops comments and returns the tokens. It never fails: stray characters
// and unterminated literals or comments become kInvalid tokens.
Tokens Lex(std::string_view source, TokenStore& store, int first_line = 1);

// Returns `text` as a C++ string literal.
std::string QuoteAsLiteral(std::string_view text);

}  // namespace warpsmith
