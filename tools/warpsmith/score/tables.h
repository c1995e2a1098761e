// Formats a score for a terminal. Pure.
#pragma once

#include <string>

#include "common/wire/json.h"

namespace warpsmith {

// Returns the tables, the problems and answers without a score, and the warnings of score.json.
[[nodiscard]] std::string ScoreText(const Json& score);

}  // namespace warpsmith
