#include "devices/ttir/lexer.h"

#include <algorithm>

#include "common/base/parse.h"
#include "devices/ttir/refusal.h"

namespace warpsmith::ttir {
namespace {

constexpr size_t kMaxTextBytes = 8 << 20;
constexpr size_t kMaxTokens = 2 << 20;
constexpr size_t kMaxNesting = 64;
constexpr std::string_view kOpening = "([{<";
constexpr std::string_view kClosing = ")]}>";

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsLetter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_'; }
bool IsHexDigit(char c) { return IsDigit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F'); }
bool InWord(char c) { return IsLetter(c) || IsDigit(c) || c == '$' || c == '.'; }
bool InName(char c) { return InWord(c) || c == '-'; }
// Triton's comments only list a block's predecessors. MLIR does not see comments while it looks for
// the end of a type, so a comment with a bracket could hide code from this lexer.
bool InComment(char c) {
  return IsLetter(c) || IsDigit(c) || c == ' ' || c == ':' || c == ',' || c == '^';
}
int HexValue(char c) { return IsDigit(c) ? c - '0' : (c | 0x20) - 'a' + 10; }

class Lexer {
 public:
  explicit Lexer(std::string_view text) : text_(text) {}

  Token Next() {
    Token token{.starts_line = at_ == 0};
    if (SkipSpace()) token.starts_line = true;
    const size_t start = at_;
    if (at_ < text_.size()) token.kind = Scan();
    token.text = text_.substr(start, at_ - start);
    return token;
  }

 private:
  char Peek(size_t ahead = 0) const { return at_ + ahead < text_.size() ? text_[at_ + ahead] : 0; }
  void SkipWhile(bool (*accepts)(char)) {
    while (accepts(Peek())) ++at_;
  }

  // Returns whether it passed the end of a line.
  bool SkipSpace() {
    bool new_line = false;
    for (;; ++at_) {
      if (Peek() == '/' && Peek(1) == '/') {
        at_ += 2;
        SkipWhile(InComment);
        Require(Peek() == '\n', "a comment is not one that Triton writes");
      }
      if (Peek() != ' ' && Peek() != '\n') return new_line;
      new_line |= Peek() == '\n';
    }
  }

  Token::Kind Scan() {
    const char c = text_[at_++];
    if (IsLetter(c)) {
      SkipWhile(InWord);
      return Token::Kind::kWord;
    }
    if (IsDigit(c) || (c == '-' && IsDigit(Peek()))) return Number(c);
    switch (c) {
      case '"': return String();
      case '%': return Value();
      case '^': return Name(Token::Kind::kBlock);
      case '#': return Name(Token::Kind::kAlias);
      case '!': return Name(Token::Kind::kType);
      case '@': return Symbol();
      default: break;
    }
    if (c == '-' && Peek() == '>')
      ++at_;
    else if (std::string_view("()[]{}<>,:=*").find(c) == std::string_view::npos)
      Malformed("unexpected character " + Quote({&c, 1}));
    return Token::Kind::kPunctuation;
  }

  Token::Kind Name(Token::Kind kind) {
    Require(InName(Peek()), "a name is empty");
    SkipWhile(IsDigit(Peek()) ? IsDigit : InName);
    return kind;
  }

  Token::Kind Value() {
    Name(Token::Kind::kValue);
    if (Peek() == '#' && IsDigit(Peek(1))) {
      ++at_;
      SkipWhile(IsDigit);
    }
    return Token::Kind::kValue;
  }

  Token::Kind Symbol() {
    if (Peek() == '"') {
      ++at_;
      String();
    } else {
      Require(IsLetter(Peek()), "a symbol has no name");
      SkipWhile(InWord);
    }
    return Token::Kind::kSymbol;
  }

  Token::Kind Number(char first) {
    if (first == '-') first = text_[at_++];
    if (first == '0' && Peek() == 'x' && IsHexDigit(Peek(1))) {
      ++at_;
      SkipWhile(IsHexDigit);
      return Token::Kind::kNumber;
    }
    SkipWhile(IsDigit);
    if (Peek() != '.') return Token::Kind::kNumber;
    ++at_;
    SkipWhile(IsDigit);
    const size_t sign = Peek(1) == '+' || Peek(1) == '-' ? 1 : 0;
    if ((Peek() == 'e' || Peek() == 'E') && IsDigit(Peek(1 + sign))) {
      at_ += 1 + sign;
      SkipWhile(IsDigit);
    }
    return Token::Kind::kNumber;
  }

  // MLIR's printer writes every special byte as two hexadecimal digits, except the backslash.
  Token::Kind String() {
    for (; Peek() != '"'; ++at_) {
      Require(Peek() >= ' ' && Peek() <= '~', "a string does not end");
      if (Peek() != '\\') continue;
      Require(Peek(1) == '\\' || (IsHexDigit(Peek(1)) && IsHexDigit(Peek(2))),
              "a string has an unknown escape sequence");
      ++at_;
    }
    ++at_;
    return Token::Kind::kString;
  }

  std::string_view text_;
  size_t at_ = 0;
};

size_t BracketIndex(const Token& token, std::string_view brackets) {
  if (token.kind != Token::Kind::kPunctuation) return std::string_view::npos;
  return brackets.find(token.text[0]);
}

}  // namespace

std::vector<Token> Tokenize(std::string_view text) {
  if (text.size() > kMaxTextBytes) Forbidden("the kernel's IR exceeds 8 MiB; unroll fewer loops");
  Lexer lexer(text);
  std::vector<Token> tokens;
  std::vector<size_t> open;
  for (Token token = lexer.Next(); token.kind != Token::Kind::kEnd; token = lexer.Next()) {
    if (tokens.size() == kMaxTokens) Forbidden("the kernel's IR is too long; unroll fewer loops");
    tokens.push_back(token);
    if (const size_t kind = BracketIndex(token, kOpening); kind != std::string_view::npos) {
      Require(open.size() < kMaxNesting, "brackets are nested too deeply");
      open.push_back(kind);
    }
    if (const size_t kind = BracketIndex(token, kClosing); kind != std::string_view::npos) {
      Require(!open.empty() && open.back() == kind, "brackets do not match");
      open.pop_back();
    }
  }
  Require(open.empty(), "a bracket is not closed");
  tokens.resize(tokens.size() + 1 + kLookahead, Token{.starts_line = true});
  return tokens;
}

const Token* SkipBrackets(const Token* open) {
  int depth = 0;
  do {
    if (BracketIndex(*open, kOpening) != std::string_view::npos) ++depth;
    if (BracketIndex(*open, kClosing) != std::string_view::npos) --depth;
    ++open;
  } while (depth > 0);
  return open;
}

std::string Unescape(const Token& token) {
  std::string_view text = token.text;
  if (text.starts_with('@')) text.remove_prefix(1);
  if (!text.starts_with('"')) return std::string(text);
  std::string bytes;
  for (size_t i = 1; i + 1 < text.size(); ++i) {
    if (text[i] != '\\' || text[++i] == '\\') {
      bytes += text[i];
      continue;
    }
    bytes += static_cast<char>(HexValue(text[i]) * 16 + HexValue(text[i + 1]));
    ++i;
  }
  return bytes;
}

// The printer defines an alias before the aliases that use it, so one pass resolves them all.
SourceLines::SourceLines(std::span<const Token> tokens) {
  for (const Token* token = tokens.data(); token->kind != Token::Kind::kEnd;) {
    if (token->kind == Token::Kind::kAlias && token[1].text == "=" && StartsLocation(token + 2)) {
      aliases_[token->text] = Of(token + 2);
      token = SkipBrackets(token + 3);
    } else {
      ++token;
    }
  }
}

// A call site lists the callee before the caller, so the first match is the innermost.
int SourceLines::Of(const Token* location) const {
  const Token* end = SkipBrackets(location + 1);
  for (const Token* token = location + 2; token < end; ++token) {
    if (token->text.starts_with("\"/solution/") && token[1].text == ":")
      return std::max(ParseWhole<int>(token[2].text).value_or(0), 0);
    if (token->kind != Token::Kind::kAlias) continue;
    const auto alias = aliases_.find(token->text);
    if (alias != aliases_.end() && alias->second != 0) return alias->second;
  }
  return 0;
}

}  // namespace warpsmith::ttir
