// OpenAI's Responses API. Requests are stateless (`store: false`), so any worker can continue an
// episode: the model's reasoning travels in the encrypted items of its earlier replies. Pure.
#pragma once

#include "common/base/result.h"
#include "common/serving/core/dialect.h"
#include "common/wire/json.h"

namespace warpsmith {

// Adds the prompt, the tool calls so far, the tools and the token limit to `body`.
void WriteResponsesInput(const ModelRequest& request, Json& body);

// Returns kCorrupt, with the server's message, for a response that failed or has not ended.
[[nodiscard]] Result<ModelReply> ReadResponsesOutput(const Json& response);

}  // namespace warpsmith
