// Decodes the .debug_line section of DWARF versions 2 to 4. Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace warpsmith::recorder {

// The instructions at [begin, end) come from this line.
struct LineRange {
  uint64_t begin, end;
  uint32_t line;
};

// Returns the ranges of the author's files, whose paths are relative and do not start with '<'.
// It skips a malformed unit.
[[nodiscard]] std::vector<LineRange> AuthorLines(std::string_view section);

}  // namespace warpsmith::recorder
