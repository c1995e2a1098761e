// Scales the seeded mutation tests, which are many times slower under the address sanitizer.
#pragma once

#include <cstdlib>

namespace warpsmith {

// Returns `all`, or a quarter of it if WARPSMITH_FEWER_MUTATIONS is set. tools/test sets it for the
// address sanitizer, except in the tier full. The build that ships always runs every mutation.
template <typename Count>
[[nodiscard]] Count MutationCount(Count all) {
  return std::getenv("WARPSMITH_FEWER_MUTATIONS") != nullptr ? all / 4 : all;
}

}  // namespace warpsmith
