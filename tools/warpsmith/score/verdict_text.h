// Writes the verdicts of `warpsmith score` for a terminal.
#pragma once

#include <string>

#include "common/wire/json.h"
#include "tools/warpsmith/score/records.h"

namespace warpsmith {

// Returns one line with an answer's outcome, and its reason or its speed-ups.
[[nodiscard]] std::string VerdictLine(const std::string& source, const AnswerVerdict& verdict);

// Returns the failed answers among score.json's `results`, grouped by cause, with the most common
// cause first. The text is empty if none failed.
[[nodiscard]] std::string FailuresByCause(const Json& results);

}  // namespace warpsmith
