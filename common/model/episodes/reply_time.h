// The time that a language model's reply may take, and its effect on other deadlines. Pure.
//
// A reply times out after the model list's `timeout_s`. Without that key, the timeout follows the
// run's token limit. An episode's deadlines allow for a reply of kBaseReplyTimeout, and a longer
// timeout postpones each of them by the difference.
#pragma once

#include <chrono>
#include <cstdint>

#include "common/base/clock.h"
#include "schema/run.h"

namespace warpsmith {

constexpr Duration kBaseReplyTimeout = std::chrono::minutes(10);
constexpr Duration kLongestReplyTimeout = std::chrono::hours(24);

// Returns the timeout for a model whose entry has no `timeout_s`.
[[nodiscard]] Duration ReplyTimeoutFor(int64_t max_tokens);

// Returns the time by which an episode's deadlines are postponed. `listed` is the longest timeout
// of the worker's model list. The policy may be of any kind, and unchecked.
[[nodiscard]] Duration ExtraReplyTime(const PolicySpec& policy, Duration listed);

}  // namespace warpsmith
