// Keeps the declarations that one part of a candidate refers to, directly or through others. It
// compares plain names, so it may keep too much but drops nothing that is named. Pure, and linear
// in the tokens.
#pragma once

#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "evaluator/source/declarations.h"

namespace warpsmith {

// One declaration, as it would appear in the host part or the device part.
struct Fragment {
  const Declaration* declaration = nullptr;
  size_t unit = 0;
  Tokens tokens;
  std::vector<std::string_view> names;  // A use of one of these names keeps the fragment.
  bool always_kept = false;
  bool ignores_calls = false;  // Only a use that is not a call keeps the fragment.
};

// Returns the fragments that are always kept or that `roots` lead to, in their order.
std::vector<Fragment> KeepReachable(std::vector<Fragment> fragments,
                                    const std::set<std::string_view>& roots);

// Returns whether a library may use the declaration without the candidate naming it. That holds
// for operators, for specializations and for additions to a library's namespace.
bool IsUsedImplicitly(const Declaration& declaration);

// Adds the identifiers in `tokens` and in their pragmas to `words`.
void CollectWords(std::span<const SourceToken> tokens, std::set<std::string_view>& words);

}  // namespace warpsmith
