// The sampler gap is the mean absolute difference between a server's and the training engine's
// log-probabilities of the same tokens, in nats per token.
#pragma once

#include <span>

#include "common/wire/json.h"

namespace warpsmith {

// `computed` is the list `log_probs` of the engine's route /log_probs, and `sampled` holds the
// server's values for all of its replies in order. Returns 0 if there is no token.
[[nodiscard]] double SamplerGap(const nlohmann::json& computed, std::span<const float> sampled);

// Returns the largest gap that rounding can explain, given the engine's reply to /load.
[[nodiscard]] double DefaultMaxSamplerGap(const nlohmann::json& loaded);

}  // namespace warpsmith
