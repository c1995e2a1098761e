// A synthetic episode of a language model that fills its context with tool calls. Its steps have
// the members that the `trained_llm` policy fills, with token ids, log-probabilities and texts that
// are drawn from a seed.
#pragma once

#include <cstdint>

#include "common/model/episodes/trajectory.h"

namespace warpsmith {

struct EpisodeShape {
  int context_tokens = 128'000;  // The last prompt and its reply have this length.
  int tool_calls = 30;           // One candidate follows them.
  // If this is false, each prompt shares only the task's description with the previous one, as
  // when the oldest calls no longer fit in the context.
  bool shared_prefix = true;

  // Returns the length of each reply, which is not positive if the context is too short.
  [[nodiscard]] int ReplyTokens() const;
};

// Returns the generations in order, each followed by its tool's result or by its evaluation.
[[nodiscard]] Steps LongEpisode(const EpisodeShape& shape, uint64_t seed);

}  // namespace warpsmith
