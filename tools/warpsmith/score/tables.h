// Formats a score for a terminal. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace warpsmith {

// Returns the tables, the problems and answers without a score, and the warnings of score.json.
[[nodiscard]] std::string ScoreText(const nlohmann::ordered_json& score);

}  // namespace warpsmith
