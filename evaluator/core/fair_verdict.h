// Renames the verdicts that would blame a candidate for more than it has done. Pure.
//
// Neither new verdict is a way to earn reward. Both are rejections, which rank with a compile
// error, and so below a timeout and below every kernel that runs.
#pragma once

#include <string_view>

#include "schema/outcome.h"
#include "schema/task.h"

namespace warpsmith {

// Returns whether the candidate is a part of its problem's file, apart from comment lines and the
// name ModelNew, or is an example whose digest that file lists. The starting file of a workspace
// is such a candidate.
[[nodiscard]] bool IsProblemsOwnCode(const Task& task, std::string_view candidate);

// Returns the evaluation's outcome, with two exceptions:
//
// - The problem's own code is the baseline, and not a cheat.
// - A kernel that is slow, but was not seen to hang, meets a limit of the host device. One that
//   reads the clock keeps its timeout, because waiting for the clock is as slow on a GPU.
[[nodiscard]] Outcome FairVerdict(const Task& task, std::string_view candidate,
                                  const Evaluation& evaluation);

}  // namespace warpsmith
