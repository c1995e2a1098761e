#include "common/model/candidates/text_search.h"

#include <cstring>

#include "common/base/text.h"

namespace warpsmith {

size_t FindText(std::string_view text, std::string_view part, size_t from) {
  if (part.empty() || from >= text.size()) return text.find(part, from);
  const void* found = ::memmem(&text[from], text.size() - from, part.data(), part.size());
  return found == nullptr ? std::string_view::npos
                          : static_cast<size_t>(static_cast<const char*>(found) - text.data());
}

// This is the Knuth-Morris-Pratt algorithm.
std::vector<size_t> FindLineRuns(std::span<const std::string_view> lines,
                                 std::span<const std::string_view> wanted) {
  // Entry i is the length of the longest proper prefix of wanted[0..i] that is also its suffix.
  std::vector<size_t> border(wanted.size());
  const auto extend = [&](size_t matched, std::string_view line) {
    while (matched > 0 && (matched == wanted.size() || line != wanted[matched]))
      matched = border[matched - 1];
    return matched > 0 || line == wanted[0] ? matched + 1 : 0;
  };
  for (size_t i = 1; i < wanted.size(); ++i) border[i] = extend(border[i - 1], wanted[i]);
  std::vector<size_t> firsts;
  for (size_t i = 0, matched = 0; i < lines.size(); ++i) {
    matched = extend(matched, lines[i]);
    if (matched == wanted.size()) firsts.push_back(i + 1 - matched);
  }
  return firsts;
}

LineLookup::LineLookup(std::string_view text) : text_(text) {
  while (!text.empty()) lines_.insert(Trim(TakeLine(text)));
}

bool LineLookup::Contains(std::string_view line) {
  line = Trim(line);
  if (line.empty() || lines_.contains(line)) return true;
  return scans_left_-- > 0 && FindText(text_, line) != std::string_view::npos;
}

}  // namespace warpsmith
