// A reply that changes an earlier kernel with search-and-replace blocks. Pure.
//
//   <<<<<<< SEARCH
//   text that occurs once in the kernel
//   =======
//   its replacement
//   >>>>>>> REPLACE
//
// The blocks apply in order, and either all of them or none. The text may be part of a line. If it
// does not occur exactly, it may match whole lines that differ only in the blanks at their ends.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

struct KernelEdit {
  std::string search, replacement;  // Neither has its last line feed.
  bool operator==(const KernelEdit&) const = default;
};

// Returns the reply's edits outside its reasoning. The list is empty if the reply has none, or also
// has a whole candidate. kInvalidInput is feedback for the model about a malformed block.
[[nodiscard]] Result<std::vector<KernelEdit>> EditsIn(std::string_view reply);

// Applies the edits to the first of `kernels` in which all their texts occur. kInvalidInput is
// feedback for the model. It is about the kernel that took the most edits.
[[nodiscard]] Result<std::string> ApplyEdits(std::span<const KernelEdit> edits,
                                             std::span<const std::string_view> kernels);

}  // namespace warpsmith
