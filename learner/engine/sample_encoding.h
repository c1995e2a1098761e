// Encodes sequences as the stream that the training engine reads. The format is described in
// engine/warpsmith_engine/train/__init__.py.
#pragma once

#include <span>

#include "common/serving/http_call.h"
#include "common/wire/json.h"
#include "learner/core/token_samples.h"

namespace warpsmith {

// Returns a body of `request` and `sequences`, which must outlive it. It can be read once, and
// holds only one encoded sequence at a time.
[[nodiscard]] HttpUpload StreamSequences(nlohmann::json request,
                                         std::span<const TokenSequence> sequences);

}  // namespace warpsmith
