// Removes the final rounding of quantized outputs from a reference. The fp64 run then returns the
// values that the comparison needs to tell a near-tie from a wrong rounding.
#pragma once

#include <memory>

#include "common/model/tasks/task.h"

namespace torch::jit {
struct Graph;
}  // namespace torch::jit

namespace warpsmith {

// Returns a copy of `reference` in which each output with `compare: quantized` skips its last cast
// and the `round` before it. Changes of shape may follow the cast, and clamps and the addition of a
// zero point may stand between the two; all of these are kept. An output that does not end in a
// cast stays as it is. libtorch's exceptions pass through.
[[nodiscard]] std::shared_ptr<torch::jit::Graph> UnroundedGraph(torch::jit::Graph& reference,
                                                                const Task& task);

}  // namespace warpsmith
