#include "common/serving/core/model_cards.h"

#include "common/serving/core/reply_json.h"

namespace warpsmith {
namespace {

const Json* FindModelCard(const Json& cards, const std::string& model) {
  for (const Json& card : cards)
    if (TextIn(card, "id") == model) return &card;
  return nullptr;
}

// The first name is vLLM's and SGLang's, and the others are those of hosted APIs and llama.cpp.
int64_t ContextInCard(const Json& card) {
  for (const char* name : {"max_model_len", "context_length", "max_context_length",
                           "context_window", "max_input_tokens"})
    if (const int64_t tokens = CountIn(card, name); tokens > 0) return tokens;
  const Json* meta = Member(card, "meta", Json::value_t::object);
  return meta != nullptr ? CountIn(*meta, "n_ctx") : 0;
}

}  // namespace

int64_t ContextInModelCards(std::string_view response, const std::string& model) {
  const Json list = ParseServerJson(response);
  const Json* cards = list.is_array() ? &list : Member(list, "data", Json::value_t::array);
  if (cards == nullptr || cards->empty()) return 0;
  const Json* card = FindModelCard(*cards, model);
  // SGLang and llama.cpp accept any name for their only model.
  if (card == nullptr && (model.empty() || cards->size() == 1)) card = &cards->front();
  if (card == nullptr) return 0;
  if (const int64_t own = ContextInCard(*card); own > 0) return own;
  const Json* base = FindModelCard(*cards, TextIn(*card, "parent"));
  return base != nullptr ? ContextInCard(*base) : 0;
}

}  // namespace warpsmith
