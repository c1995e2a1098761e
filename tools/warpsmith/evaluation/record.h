// Evaluations that were judged before: from a coordinator's store, or from a file.
#pragma once

#include <string>

#include "common/base/result.h"
#include "schema/client.h"
#include "tools/warpsmith/commands.h"

namespace warpsmith {

// Of a text that EvaluationJson (json.h) gave. kInvalidInput says what is wrong with it.
Result<JudgedCandidate> ReadEvaluation(const std::string& json);

Result<JudgedCandidate> FindEvaluation(const RecordName& name);

}  // namespace warpsmith
