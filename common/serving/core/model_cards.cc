#include "common/serving/core/model_cards.h"

#include <algorithm>

#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

// The first name is vLLM's and SGLang's, and the others are those of hosted APIs and llama.cpp.
int64_t ContextInCard(const Json& card) {
  for (const char* name : {"max_model_len", "context_length", "max_context_length",
                           "context_window", "max_input_tokens"})
    if (const int64_t tokens = CountIn(card, name); tokens > 0) return tokens;
  const Json* meta = Member(card, "meta", Json::value_t::object);
  return meta != nullptr ? CountIn(*meta, "n_ctx") : 0;
}

}  // namespace

std::vector<ModelCard> ReadModelCards(std::string_view response) {
  const Json list = ParseServerJson(response);
  const Json* data = list.is_array() ? &list : Member(list, "data", Json::value_t::array);
  if (data == nullptr) return {};
  std::vector<ModelCard> cards;
  for (const Json& card : *data) {
    int64_t tokens = ContextInCard(card);
    if (const std::string parent = TextIn(card, "parent"); tokens == 0 && !parent.empty())
      for (const Json& base : *data)
        if (TextIn(base, "id") == parent) tokens = ContextInCard(base);
    cards.push_back({TextIn(card, "id"), TextIn(card, "owned_by"), tokens});
  }
  return cards;
}

int64_t ContextInModelCards(std::string_view response, const std::string& model) {
  const std::vector<ModelCard> cards = ReadModelCards(response);
  const auto named = std::ranges::find(cards, model, &ModelCard::id);
  if (named != cards.end()) return named->context_tokens;
  // SGLang and llama.cpp accept any name for their only model.
  return cards.size() == 1 || (model.empty() && !cards.empty()) ? cards[0].context_tokens : 0;
}

}  // namespace warpsmith
