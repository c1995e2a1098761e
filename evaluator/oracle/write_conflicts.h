// Finds indexed writes whose result depends on the order of the writes.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "evaluator/oracle/values.h"

namespace warpsmith {

struct WriteConflict {
  std::string operation;        // For example, "index_copy".
  std::optional<size_t> input;  // This is set if an input was passed directly as the index.
};

// Calls `run` and returns its first index_copy, index_put, scatter or put that writes different
// values to one element. PyTorch leaves the result of such an operation undefined.
[[nodiscard]] std::optional<WriteConflict> FindWriteConflict(const Values& inputs,
                                                             const std::function<void()>& run);

}  // namespace warpsmith
