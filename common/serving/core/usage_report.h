// Reads the `usage` object of a model server's response. Pure.
#pragma once

#include "common/serving/core/dialect.h"
#include "common/wire/json.h"

namespace warpsmith {

// Sets the reply's `prompt_tokens`, `tokens` and `billed`. A count that is missing is 0.
void ReadUsage(const Json& response, ModelApi api, ModelReply& reply);

}  // namespace warpsmith
