#include "common/runtime/toml_limits.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace warpsmith {
namespace {

constexpr int kMaxTomlDepth = 32;
constexpr int kMaxDotsInTomlNames = 16'384;

// Returns the position after the string that starts at `at`.
size_t EndOfTomlString(std::string_view text, size_t at) {
  const char quote = text[at];
  const bool is_multiline = text.substr(at, 3) == std::string(3, quote);
  const std::string_view delimiter = text.substr(at, is_multiline ? 3 : 1);
  at += delimiter.size();
  while (at < text.size() && !text.substr(at).starts_with(delimiter))
    at += quote == '"' && text[at] == '\\' ? 2U : 1U;
  // A multi-line string may end in quotes of its own.
  return std::min(is_multiline ? text.find_first_not_of(quote, at) : at + 1, text.size());
}

// Follows the punctuation outside strings and comments.
class TomlNesting {
 public:
  void Add(char c) {
    if (c == '.' && in_name_) {
      ++depth_;
      ++dots_;
    } else if (c == '=') {
      in_name_ = false;
    } else if (c == '[' && in_name_ && open_.empty()) {
      depth_ = 1;
      in_header_ = true;
    } else if (c == '[' || c == '{') {
      in_name_ = c == '{';
      open_.push_back({++depth_, in_name_});
    } else if (open_.empty()) {
      if (c != '\n') return;
      if (in_header_) table_depth_ = depth_;
      depth_ = table_depth_;
      in_name_ = true;
      in_header_ = false;
    } else if (c == ',') {
      depth_ = open_.back().depth;
      in_name_ = open_.back().is_table;
    } else if (c == ']' || c == '}') {
      depth_ = open_.back().depth - 1;
      in_name_ = false;
      open_.pop_back();
    }
  }

  [[nodiscard]] int depth() const { return depth_; }
  [[nodiscard]] int dots() const { return dots_; }

 private:
  struct Bracket {
    int depth;
    bool is_table;
  };

  std::vector<Bracket> open_;
  int table_depth_ = 0;  // This is the number of parts in the last header.
  int depth_ = 0;        // This counts the tables and arrays around the current position.
  int dots_ = 0;
  bool in_name_ = true;
  bool in_header_ = false;
};

}  // namespace

Status CheckTomlLimits(std::string_view text, std::string_view file) {
  TomlNesting nesting;
  for (size_t at = 0; at < text.size();) {
    if (text[at] == '"' || text[at] == '\'')
      at = EndOfTomlString(text, at);
    else if (text[at] == '#')
      at = text.find('\n', at);
    else
      nesting.Add(text[at++]);
    const bool is_too_deep = nesting.depth() > kMaxTomlDepth;
    if (!is_too_deep && nesting.dots() <= kMaxDotsInTomlNames) continue;
    const std::string problem =
        is_too_deep
            ? fmt::format("nested deeper than {} levels; each part of a dotted name is a level",
                          kMaxTomlDepth)
            : fmt::format("the names have more than {} dots in all", kMaxDotsInTomlNames);
    return Fail(
        ErrorCode::kInvalidInput,
        fmt::format("{}:{}: {}", file, 1 + std::ranges::count(text.substr(0, at), '\n'), problem));
  }
  return {};
}

}  // namespace warpsmith
