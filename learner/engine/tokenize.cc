#include "learner/engine/tokenize.h"

#include <utility>

namespace warpsmith {

nlohmann::json ConversationsToTokenize(std::span<const DemonstratedTurn> turns) {
  nlohmann::json conversations = nlohmann::json::array();
  for (const DemonstratedTurn& turn : turns)
    conversations.push_back({{"system", turn.system}, {"user", turn.user}, {"reply", turn.reply}});
  return conversations;
}

std::vector<TokenSequence> TokenizedSequences(std::span<const DemonstratedTurn> turns,
                                              const nlohmann::json& tokenized) {
  std::vector<TokenSequence> sequences;
  for (size_t i = 0; i < turns.size(); ++i) {
    std::vector<int32_t> ids = tokenized[i].value("prompt", std::vector<int32_t>());
    const std::vector<int32_t> reply = tokenized[i].value("reply", std::vector<int32_t>());
    const TokenSample sample{
        .start = ids.size(), .length = reply.size(), .advantage = 1, .turn = turns[i].turn};
    ids.insert(ids.end(), reply.begin(), reply.end());
    sequences.push_back(OwningSequence(turns[i].episode, std::move(ids), {sample}));
  }
  return sequences;
}

}  // namespace warpsmith
