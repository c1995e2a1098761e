// Applies the edits of a reply (edit_parser.h) to an earlier kernel. Pure.
//
// The edits apply in order, and either all of them or none. A SEARCH text must occur once, and may
// be part of a line. A hunk's line number, anchors or place after the previous hunk may choose
// among several matches. A text that does not occur exactly may match lines that differ in the
// blanks at their ends. If both texts lack the kernel's indentation, the replacement gets it back.
//
// A whole candidate in the same reply is:
//   - the target, if it quotes an earlier kernel;
//   - the result, if it follows the edits or has their changes already;
//   - otherwise, the target.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace warpsmith {

struct EditTarget {
  std::string name;  // A reply may choose the kernel by this name.
  std::string_view source;
};

struct EditContext {
  // Edits that name no kernel go to the first one in which all their texts occur. A fragment of
  // code comes after the whole candidates, unless the edits complete it.
  std::vector<EditTarget> kernels;
  // A reply may repeat the edits that turned this kernel into the first of `kernels`.
  std::string_view previous = {};
  bool cut_off = false;  // The reply reached its token limit.
};

// Returns the kernel that the reply submits, or nothing if it has no edits. kInvalidInput is
// feedback for the model. It is about the kernel that took the most edits.
[[nodiscard]] Result<std::optional<std::string>> EditedKernelIn(std::string_view reply,
                                                                const EditContext& context);

// Returns the candidate of a reply outside an episode, whose edits can only change a kernel of the
// same reply. If they do not apply, it returns a sentence that the evaluator rejects.
[[nodiscard]] std::string CandidateAfterEdits(std::string_view reply);

}  // namespace warpsmith
