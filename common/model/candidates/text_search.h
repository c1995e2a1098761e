// Searches whose time is linear in the length of the text plus that of the pattern. The standard
// library's may take their product, as for a kernel and an edit with many equal lines. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <unordered_set>
#include <vector>

namespace warpsmith {

// Returns the same as `text.find(part, from)`.
[[nodiscard]] size_t FindText(std::string_view text, std::string_view part, size_t from = 0);

// Returns the first index of each run of `lines` that equals `wanted`, which must not be empty.
[[nodiscard]] std::vector<size_t> FindLineRuns(std::span<const std::string_view> lines,
                                               std::span<const std::string_view> wanted);

// Looks up many lines in one text, which must outlive it. Blanks at a line's ends are ignored.
class LineLookup {
 public:
  explicit LineLookup(std::string_view text);

  // Returns whether the text contains the line. A lookup that finds no whole line scans the text,
  // so after 16 such lookups, only whole lines count.
  [[nodiscard]] bool Contains(std::string_view line);

 private:
  std::string_view text_;
  std::unordered_set<std::string_view> lines_;
  int scans_left_ = 16;
};

}  // namespace warpsmith
