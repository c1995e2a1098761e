// Counts the episodes that a learner did not train on, by task and reply length. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "schema/learner.h"
#include "schema/trajectory.h"

namespace warpsmith {

// Further tasks are counted under the empty task id, so that a status stays small.
constexpr size_t kMaxDiscardRows = 32;

// Returns the number of token ids in the replies of these steps.
[[nodiscard]] int64_t ReplyTokensOf(std::span<const Step> steps);

// Adds `count` to the row of its task and length. The length is rounded up to a power of two.
void AddDiscards(DiscardCount count, std::vector<DiscardCount>& rows);

// Returns one line by task and one by reply length, or nothing if there are no rows.
[[nodiscard]] std::vector<std::string> DescribeDiscards(const std::vector<DiscardCount>& rows);

}  // namespace warpsmith
