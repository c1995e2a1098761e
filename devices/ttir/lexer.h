// Splits IR text into the tokens of MLIR's lexer, and maps locations to the author's lines. The
// screen relies on both lexers seeing the same tokens, so this one accepts less than MLIR's.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace warpsmith::ttir {

struct Token {
  enum class Kind : uint8_t {
    kWord,    // arith.addf
    kValue,   // %x or %x#1
    kBlock,   // ^bb1
    kAlias,   // #loc3
    kType,    // !tt.ptr
    kSymbol,  // @name or @"name"
    kNumber,
    kString,
    kPunctuation,
    kEnd,
  };
  std::string_view text;  // This includes the prefix and the quotes.
  Kind kind = Kind::kEnd;
  bool starts_line = false;
};

// Returns tokens whose brackets are balanced and nested to a bounded depth. Several kEnd tokens
// follow them, so a reader may look kLookahead tokens past any other.
std::vector<Token> Tokenize(std::string_view text);
constexpr size_t kLookahead = 4;

// Returns the token after the bracket that closes `open`.
const Token* SkipBrackets(const Token* open);

// Returns the bytes of a string token, or the name of a symbol token.
std::string Unescape(const Token& token);

inline bool StartsLocation(const Token* token) {
  return token->text == "loc" && token[1].text == "(";
}

class SourceLines {
 public:
  explicit SourceLines(std::span<const Token> tokens);

  // Returns the innermost line of the author's files in the location that starts at `location`,
  // or 0. The recorder names these files "/solution/...".
  int Of(const Token* location) const;

 private:
  std::map<std::string_view, int> aliases_;
};

}  // namespace warpsmith::ttir
