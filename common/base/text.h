// Cuts text into lines and words. Each result refers to its argument. Pure.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

namespace warpsmith {

[[nodiscard]] constexpr bool IsWordCharacter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
}

[[nodiscard]] constexpr std::string_view Trim(std::string_view text,
                                              std::string_view blanks = " \t\r\n\f\v") {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

// Removes the first line or field from `text`, and returns it without its separator.
constexpr std::string_view TakeLine(std::string_view& text, char separator = '\n') {
  const std::string_view line = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  return line;
}

[[nodiscard]] constexpr std::string_view FirstLine(std::string_view text) { return TakeLine(text); }

// A final separator adds no empty part, so an empty text has none.
[[nodiscard]] inline std::vector<std::string_view> SplitAt(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  while (!text.empty()) parts.push_back(TakeLine(text, separator));
  return parts;
}

}  // namespace warpsmith
