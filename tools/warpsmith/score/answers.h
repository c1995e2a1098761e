// Reads existing answers, and assigns them to their problems.
#pragma once

#include <vector>

#include "common/base/result.h"
#include "tools/warpsmith/score/options.h"
#include "tools/warpsmith/score/records.h"

namespace warpsmith {

// Reads the inputs of BulkInput. An answer that is unreadable or matches no problem becomes a
// stray, and answers to `left_out` or beyond `options.samples` are only counted. kInvalidInput: no
// problem has an answer.
[[nodiscard]] Status ReadAnswers(const ScoreOptions& options,
                                 const std::vector<ScoreProblem>& left_out, ScoreSheet& sheet);

}  // namespace warpsmith
