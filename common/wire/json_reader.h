// Reads the JSON of a user or a model. Time and memory grow linearly with the text. Pure.
#pragma once

#include <cstddef>
#include <string_view>

#include "common/base/result.h"
#include "common/wire/json.h"

namespace warpsmith {

struct JsonLimits {
  size_t max_depth = 64;  // Copying or printing a much deeper value could overflow the stack.
  // Arrays and objects count too. A reply of 64 MiB with log-probabilities has about 10 million.
  size_t max_values = 16'000'000;
};

// Stops at the first value beyond a limit. Of members with the same name, the last one counts.
// Returns kCorrupt for a syntax error, and kInvalidInput for a limit. The message lacks a subject,
// as in "is not JSON: ..." or "has more than ...".
[[nodiscard]] Result<Json> ReadJson(std::string_view text, const JsonLimits& limits = {});

}  // namespace warpsmith
