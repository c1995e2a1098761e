// Line utilities that the parser of edits and their application share. Pure.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

#include "common/base/text.h"

namespace warpsmith::edit_lines {

// Each line keeps its line feed.
inline std::vector<std::string_view> Split(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    lines.push_back(text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1));
    text.remove_prefix(lines.back().size());
  }
  return lines;
}

inline std::string_view WithoutLineEnd(std::string_view text) {
  if (text.ends_with('\n')) text.remove_suffix(1);
  if (text.ends_with('\r')) text.remove_suffix(1);
  return text;
}

inline std::string_view IndentOf(std::string_view line) {
  return line.substr(0, line.find_first_not_of(" \t"));
}

// Feedback quotes at most this much of a line.
inline std::string_view Quoted(std::string_view line) {
  constexpr size_t kMaxQuotedBytes = 160;
  return Trim(line).substr(0, kMaxQuotedBytes);
}

}  // namespace warpsmith::edit_lines
