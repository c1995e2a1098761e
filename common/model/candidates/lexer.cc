#include "common/model/candidates/lexer.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace warpsmith {
namespace {

constexpr size_t kNoPosition = std::string_view::npos;

bool IsDecimalDigit(char c) { return c >= '0' && c <= '9'; }
bool IsSpace(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\f' || c == '\v'; }

class Lexer {
 public:
  Lexer(std::string_view source, TokenStore& store, int first_line)
      : store_(store), line_(first_line) {
    std::string joined;
    for (size_t i = 0; i < source.size(); ++i) {
      size_t next = i + 1;
      if (source[i] == '\\')
        while (next < source.size() && IsSpace(source[next])) ++next;
      if (source[i] == '\\' && next < source.size() && source[next] == '\n') {
        line_starts_.push_back(joined.size());
        i = next;
        continue;
      }
      joined.push_back(source[i]);
      if (source[i] == '\n') line_starts_.push_back(joined.size());
    }
    text_ = store.Keep(std::move(joined));
  }

  Tokens Run() {
    Tokens tokens;
    bool starts_line = true;
    bool after_space = false;
    while (at_ < text_.size()) {
      if (text_[at_] == '\n') starts_line = true;
      if (SkipSpaceOrComment()) {
        after_space = true;
        continue;
      }
      while (passed_ < line_starts_.size() && line_starts_[passed_] <= at_) ++passed_;
      const size_t line_start = passed_ == 0 ? 0 : line_starts_[passed_ - 1];
      SourceToken token;
      token.line = line_ + static_cast<int>(passed_);
      token.column = static_cast<int>(at_ - line_start);
      token.starts_line = starts_line;
      token.after_space = after_space;
      Read(token);
      tokens.push_back(token);
      starts_line = after_space = false;
    }
    return tokens;
  }

 private:
  char At(size_t position) const { return position < text_.size() ? text_[position] : '\0'; }

  bool SkipSpaceOrComment() {
    if (IsSpace(text_[at_]) || text_[at_] == '\n') {
      ++at_;
      return true;
    }
    if (text_[at_] != '/') return false;
    if (At(at_ + 1) == '/') {
      at_ = std::min(text_.find('\n', at_), text_.size());
      return true;
    }
    const size_t end = At(at_ + 1) == '*' ? text_.find("*/", at_ + 2) : kNoPosition;
    if (end != kNoPosition) at_ = end + 2;
    return end != kNoPosition;
  }

  void Read(SourceToken& token) {
    const size_t begin = at_;
    const char c = text_[at_];
    if (IsDecimalDigit(c) || (c == '.' && IsDecimalDigit(At(at_ + 1)))) {
      token.kind = ReadNumber();
    } else if (IsWordCharacter(c)) {
      while (IsWordCharacter(At(at_))) ++at_;
      token.kind = TokenKind::kWord;
      std::string_view prefix = text_.substr(begin, at_ - begin);
      const bool raw = prefix.ends_with('R') && At(at_) == '"';
      if (raw) prefix.remove_suffix(1);
      const bool encoding = prefix == "L" || prefix == "u" || prefix == "U" || prefix == "u8";
      if (raw && (encoding || prefix.empty())) return ReadRawString(prefix, token);
      if (encoding && (At(at_) == '"' || At(at_) == '\'')) token.kind = ReadLiteral();
    } else if (c == '"' || c == '\'') {
      token.kind = ReadLiteral();
    } else {
      token.kind = ReadPunctuator();
    }
    token.text = text_.substr(begin, at_ - begin);
  }

  TokenKind ReadNumber() {
    for (++at_;; ++at_) {
      const char c = At(at_);
      const bool exponent = std::string_view("eEpP").find(text_[at_ - 1]) != kNoPosition;
      if (IsWordCharacter(c) || c == '.' || (exponent && (c == '+' || c == '-'))) continue;
      if (c != '\'' || !IsWordCharacter(At(at_ + 1))) return TokenKind::kNumber;
    }
  }

  // An unterminated literal takes the rest of its line.
  TokenKind ReadLiteral() {
    const char quote = text_[at_++];
    bool clean = true;  // A compiler may end a line at a carriage return.
    for (bool escaped = false; at_ < text_.size() && text_[at_] != '\n';) {
      const char c = text_[at_++];
      if (c == '\r' || c == '\0') clean = false;
      if (c == quote && !escaped) {
        if (!clean) break;
        return quote == '"' ? TokenKind::kString : TokenKind::kCharacter;
      }
      escaped = c == '\\' && !escaped;
    }
    return TokenKind::kInvalid;
  }

  void ReadRawString(std::string_view prefix, SourceToken& token) {
    constexpr size_t kMaxDelimiter = 16;
    const size_t open = text_.substr(at_ + 1, kMaxDelimiter + 1).find('(');
    const std::string close =
        fmt::format("){}\"", text_.substr(at_ + 1, open == kNoPosition ? 0 : open));
    const size_t content = at_ + 2 + open;
    const size_t end = open == kNoPosition ? kNoPosition : text_.find(close, content);
    if (end == kNoPosition) {
      token.kind = TokenKind::kInvalid;
      token.text = text_.substr(at_, 1);
      at_ = text_.size();
      return;
    }
    token.kind = TokenKind::kString;
    token.text =
        store_.Keep(std::string(prefix) + QuoteAsLiteral(text_.substr(content, end - content)));
    at_ = end + close.size();
  }

  TokenKind ReadPunctuator() {
    constexpr std::array<std::string_view, 22> kLong = {
        "...", "<=>", "::", "->", "##", "++", "--", "&&", "||", "==", "!=",
        "<=",  ">=",  "+=", "-=", "*=", "/=", "%=", "&=", "|=", "^=", "%:"};
    const std::string_view rest = text_.substr(at_);
    if (rest.starts_with("/*")) {
      at_ = text_.size();
      return TokenKind::kInvalid;
    }
    for (const std::string_view punctuator : kLong) {
      if (!rest.starts_with(punctuator)) continue;
      at_ += punctuator.size();
      // A compiler reads the digraph `%:` as `#`.
      return punctuator == "%:" ? TokenKind::kInvalid : TokenKind::kPunctuator;
    }
    ++at_;
    return std::string_view("{}[]()#;:?.~!+-*/%^&|=<>,").find(rest.front()) != kNoPosition
               ? TokenKind::kPunctuator
               : TokenKind::kInvalid;
  }

  TokenStore& store_;
  std::string_view text_;
  std::vector<size_t> line_starts_;  // These are the offsets of all lines but the first.
  size_t passed_ = 0;
  size_t at_ = 0;
  int line_;
};

}  // namespace

Tokens Lex(std::string_view source, TokenStore& store, int first_line) {
  return Lexer(source, store, first_line).Run();
}

std::string QuoteAsLiteral(std::string_view text) {
  std::string literal = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') literal.push_back('\\');
    if (static_cast<unsigned char>(c) < ' ')
      literal += fmt::format("\\{:03o}", static_cast<int>(c));
    else
      literal.push_back(c);
  }
  return literal + '"';
}

}  // namespace warpsmith
