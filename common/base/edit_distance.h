// The distance between two words, for suggesting corrections of typos. Pure.
#pragma once

#include <cstddef>
#include <string_view>

namespace warpsmith {

// Counts insertions, deletions, substitutions and swaps of adjacent bytes. The time is proportional
// to the product of the lengths, so callers bound the length of user input.
[[nodiscard]] size_t EditDistance(std::string_view a, std::string_view b);

}  // namespace warpsmith
