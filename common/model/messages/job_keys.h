// The prefixes of submission keys, by which the coordinator lists jobs without decoding them.
#pragma once

#include <string_view>

namespace warpsmith {

// `warpsmith score` submits its jobs with the key "scoreRULES:NAME-SUFFIX". RULES is the version of
// its evaluation rules, which releases up to 0.7 omit.
constexpr std::string_view kScoreKeyPrefix = "score";

// The gateway gives this prefix to a query about a task.
constexpr std::string_view kQueryKeyPrefix = "query:";

}  // namespace warpsmith
