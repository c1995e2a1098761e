// Reads a server's list of models, the response of its route /v1/models. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace warpsmith {

struct ModelCard {
  std::string id = {}, owner = {};
  int64_t context_tokens = 0;  // It is 0 if the list does not report it. An adapter has its base's.
};

// Returns no card for a response that is no list of models.
[[nodiscard]] std::vector<ModelCard> ReadModelCards(std::string_view response);

// Returns the context length of the model, or 0 if the list does not report it. vLLM and SGLang
// serve one base, so an empty `model` means the first of the list.
[[nodiscard]] int64_t ContextInModelCards(std::string_view response, const std::string& model);

}  // namespace warpsmith
