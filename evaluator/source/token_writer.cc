#include "evaluator/source/token_writer.h"

#include <fmt/format.h>

#include <algorithm>

namespace warpsmith {
namespace {

// These limits keep the padding in proportion to the tokens.
constexpr size_t kMaxIndentation = 120;
constexpr int kMaxBlankLines = 8;

}  // namespace

void TokenWriter::EndLine() {
  text_.push_back('\n');
  line_start_ = text_.size();
  previous_end_ = nullptr;
  if (lines_ == Lines::kPadded) origins_.push_back(origins_.back());
}

void TokenWriter::MoveTo(int line) {
  const SourceLocation location = files_.Locate(line);
  const bool near = line_ != 0 && line > line_ && line - line_ <= kMaxBlankLines &&
                    files_.Locate(line_).file == location.file;
  if (lines_ == Lines::kDirectives && near) {
    for (; line_ < line; ++line_) EndLine();
    return;
  }
  if (text_.size() > line_start_) EndLine();
  line_ = line;
  if (lines_ == Lines::kDirectives) {
    text_ += fmt::format("#line {} \"{}\"", location.line, location.file);
    EndLine();
    return;
  }
  while (static_cast<int>(origins_.size()) < location.line) EndLine();
  origins_.back() = line;
}

void TokenWriter::Append(const SourceToken& token) {
  // Tokens touch only where they did in the source. A literal never touches the token before it,
  // which a compiler could read as its prefix.
  const bool literal = token.kind == TokenKind::kString || token.kind == TokenKind::kCharacter;
  const bool after_word = !text_.empty() && IsWordCharacter(text_.back());
  const bool touches = token.text.data() == previous_end_ && !(literal && after_word);
  if (!touches) {
    if (text_.size() > line_start_) text_.push_back(' ');
    const size_t column = std::min(static_cast<size_t>(token.column), kMaxIndentation);
    if (line_start_ + column > text_.size()) text_.resize(line_start_ + column, ' ');
  }
  if (token.kind == TokenKind::kPragma)
    text_ += fmt::format("_Pragma({})", QuoteAsLiteral(token.text));
  else
    text_ += token.text;
  previous_end_ = token.text.data() + token.text.size();
}

void TokenWriter::Write(std::span<const SourceToken> tokens) {
  for (const SourceToken& token : tokens) {
    // A macro's body has the line of its use, which lies before the lines of its arguments.
    const bool stays =
        token.line == 0 || token.line == line_ || (token.from_macro && token.line < line_);
    if (!stays) MoveTo(token.line);
    Append(token);
  }
}

void TokenWriter::WriteLine(std::string_view text, int origin) {
  if (text_.size() > line_start_) EndLine();
  origins_.back() = origin;
  text_ += text;
  EndLine();
  line_ = 0;
}

}  // namespace warpsmith
