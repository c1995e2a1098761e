// Display names of the adversarial input patterns.
#pragma once

#include <string>

namespace warpsmith {

// Returns the words that follow "inputs" in a message, for a pattern name from a record. The stored
// names cannot change, because replay matches them against old records.
[[nodiscard]] inline std::string InputPattern(const std::string& stored) {
  if (stored == "as the task draws it") return "from the task's distribution";
  if (stored == "far larger than the task draws it") return "scaled up";
  if (stored == "with one element a row far larger than the others")
    return "that have one outlier per row";
  if (stored == "next to nothing") return "scaled down to near zero";
  if (stored == "with the largest elements at equal distances")
    return "whose largest elements are evenly strided";
  if (stored == "with all rows equal") return "whose rows are all equal";
  return stored;
}

}  // namespace warpsmith
