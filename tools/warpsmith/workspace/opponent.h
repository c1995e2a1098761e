// The opponent of a workspace that was made from a region of `optimize`: what the optimized module
// runs for that region. It is a part of the workspace's record, so an agent cannot change it.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "common/episode/tool_work.h"
#include "policy/agent/core/attempt_log.h"
#include "schema/outcome.h"
#include "schema/task.h"

namespace warpsmith {

struct Opponent {
  std::string runs;         // This is "kernel", or one of the baselines "compile" and "eager".
  std::string source = {};  // Only a kernel has one.
  // This describes the module's kernels that overlap the region, which the opponent lacks.
  std::string note = {};

  [[nodiscard]] bool is_kernel() const { return runs == "kernel"; }
};

// Returns the opponent that the report of `optimize` in `folder` names for a task. Reports of
// releases up to 0.6 name none.
[[nodiscard]] std::optional<Opponent> OpponentInReport(const std::filesystem::path& folder,
                                                       const TaskId& task);

// Returns a name such as "the module's kernel", or "" without an opponent.
[[nodiscard]] std::string OpponentTitle(const std::optional<Opponent>& opponent);

// Returns a line for each case on which the opponent's kernel was timed, after a newline.
[[nodiscard]] std::string OpponentTimeLines(const Evaluation& of_opponent);

// Compares the kernel of a timed `call` with the opponent, and puts that into the first line of the
// call's result. An opponent that is a baseline was timed in turns with the kernel. One that is a
// kernel needs `of_opponent`, in which it was timed in turns with the same eager baseline.
[[nodiscard]] OpponentTiming CompareWithOpponent(const Opponent& opponent,
                                                 const Evaluation& of_opponent,
                                                 const WantedEvaluation& wanted,
                                                 const Evaluation& evaluation, ToolCall& call);

}  // namespace warpsmith
