// Decides what of an agent's request and of its reply passes the endpoint. Pure.
//
// The model's own commands can reach the endpoint, and a request goes on with the operator's key.
// Providers add fields and item types with most releases, so the unknown passes. The filter removes
// only what chooses another model or price, runs a hosted tool, or makes the server fetch
// something.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/serving/core/dialect.h"
#include "common/wire/json.h"

namespace warpsmith {

// A trained model gets only the conversation, the tools and their settings.
[[nodiscard]] bool IsForwardedField(std::string_view field, bool trains);

// Returns the header lines that belong to the provider's protocol, in either direction.
[[nodiscard]] std::vector<std::string> ForwardedHeaders(std::vector<std::string> lines);

struct ContentFilter {
  ModelApi api = ModelApi::kChat;
  bool drops_media = false;  // The model takes only text.
  bool has_media = false;    // Apply sets this if an inline image, sound or file remains.

  // Removes the hosted tools from the request. Each image or file that may not pass becomes a
  // text that says so, because a rejection would recur with every later request of the history.
  // kInvalidInput: the request refers to an item that the server would have to look up.
  [[nodiscard]] Status Apply(Json& fields);
};

}  // namespace warpsmith
