// Writes tokens as source text, so that a compiler's messages can name the author's lines. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "evaluator/source/source_files.h"

namespace warpsmith {

class TokenWriter {
 public:
  enum class Lines {
    kDirectives,  // `#line` directives give each line its file and number.
    // The text has no `#line`, which device code may not contain. A token stands on the author's
    // line number where that is possible, and origins() holds the mapping.
    kPadded,
  };

  TokenWriter(const SourceFiles& files, Lines lines) : files_(files), lines_(lines) {}

  // A token whose line is 0 continues the current line.
  void Write(std::span<const SourceToken> tokens);
  // Writes generated text on a line of its own, which counts as the candidate's line `origin`.
  void WriteLine(std::string_view text, int origin);

  const std::string& text() const { return text_; }
  // Element i is the candidate's line that the text's line i + 1 came from. Only kPadded sets it.
  const std::vector<int>& origins() const { return origins_; }

 private:
  void MoveTo(int line);
  void EndLine();
  void Append(const SourceToken& token);

  const SourceFiles& files_;
  Lines lines_;
  std::string text_;
  std::vector<int> origins_ = {1};
  int line_ = 0;  // This is the candidate's line that is being written, or 0 if there is none.
  size_t line_start_ = 0;
  const char* previous_end_ = nullptr;
};

}  // namespace warpsmith
