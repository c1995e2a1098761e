// The keys and flags that vLLM and SGLang need for their routes that list and load weights. Pure.
#pragma once

#include <string>
#include <string_view>

#include "common/serving/core/dialect.h"

namespace warpsmith {

// Returns whether the route takes the admin key. SGLang rejects that key on its other routes.
[[nodiscard]] bool NeedsAdminKey(std::string_view path);

// Returns the flag or setting that a refusal shows to be missing, as an instruction to the
// operator. Returns "" if the refusal has another cause.
[[nodiscard]] std::string WeightRouteAdvice(const Dialect& dialect, std::string_view path,
                                            int status, std::string_view body);

}  // namespace warpsmith
