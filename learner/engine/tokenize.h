// Gives demonstrations their token ids, through the training engine's tokenizer.
#pragma once

#include <span>
#include <vector>

#include "common/wire/json.h"
#include "learner/core/token_samples.h"

namespace warpsmith {

// Returns the list `conversations` of the route /tokenize.
[[nodiscard]] nlohmann::json ConversationsToTokenize(std::span<const DemonstratedTurn> turns);

// Returns one sequence per turn. `tokenized` is the reply's list `samples`, with one per turn.
[[nodiscard]] std::vector<TokenSequence> TokenizedSequences(std::span<const DemonstratedTurn> turns,
                                                            const nlohmann::json& tokenized);

}  // namespace warpsmith
