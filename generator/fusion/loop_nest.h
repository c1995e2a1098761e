// Turns a group's flat variables into nested loops, and unrolls a reduction's term. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "generator/fusion/kernel_text.h"

namespace warpsmith::fusion {

// Replaces a variable with one variable per size by which the group's indices divide it. Returns
// their names, outermost first. An extent of 1 gets none.
std::vector<std::string> SplitCompletely(Group& group, const std::string& variable);

// Returns the step of an offset between adjacent values of a variable, or nothing if the offset is
// not linear in the variable.
[[nodiscard]] std::optional<Index> StrideOf(const Index& offset, const std::string& variable);

// Adds a copy of a value in which variables are replaced, and returns it. The copy shares all that
// does not change. The value must not index with other values.
ValueId Instantiate(Values& values, ValueId id, const std::map<std::string, Index>& replacements);

// Gives each of the roots' loads a pointer with the part of its offset that the open loops
// determine. The host device's vectorizer runs without g++'s loop optimizations, which do this.
void HoistPointers(KernelText& text, std::span<const ValueId> roots);

// Gives each of the roots' loads a pointer that follows a loop, which the caller then opens.
// Returns the statements that advance the pointers at the end of each iteration.
std::vector<std::string> FollowLoop(KernelText& text, std::span<const ValueId> roots,
                                    const std::string& variable);

}  // namespace warpsmith::fusion
