// Evaluates and times the answers of a score.
#pragma once

#include <filesystem>

#include "common/base/result.h"
#include "tools/warpsmith/score/cluster.h"
#include "tools/warpsmith/score/records.h"

namespace warpsmith {

// Gives each candidate of a usable problem its final verdict. Every correct one is timed at the
// depth `measure`. With compiled baselines, candidates are verified first, so that baselines are
// built only for problems with a correct answer. Equal candidates are evaluated once.
//
// `out`/evaluations.jsonl keeps the records, and a later call repeats only those evaluations that
// had an infrastructure failure, or that lacked a baseline for the first time.
[[nodiscard]] Status EvaluateAnswers(const std::filesystem::path& out, ScoreCluster& cluster,
                                     ScoreSheet& sheet);

}  // namespace warpsmith
