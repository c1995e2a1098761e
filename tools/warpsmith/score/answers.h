// Reads existing answers, and assigns them to their problems.
#pragma once

#include <string>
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

// Returns the dtype that the `precision` in a KernelBench run's generation_config.yaml asks for, or
// "" for fp32 and for other answers. kInvalidInput: it is unknown, or the runs differ in it.
[[nodiscard]] Result<std::string> DtypeOfAnswers(const std::vector<std::string>& answers);

}  // namespace warpsmith
