// Derives two variants from a reference's TorchScript graph: the truth for quantized outputs, which
// is not rounded, and the baseline, which builds a module's constants only once.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "common/base/result.h"
#include "common/model/tasks/task.h"

namespace torch::jit {
struct Graph;
}  // namespace torch::jit

namespace warpsmith {

// Returns a copy of `reference` in which each output with `compare: quantized` skips its last cast
// and the `round` before it. Changes of shape may follow the cast, and clamps and the addition of a
// zero point may stand between the two; all of these are kept. An output that does not end in a
// cast stays as it is. The comparison needs these values to tell a near-tie from a wrong rounding.
// libtorch's exceptions pass through.
[[nodiscard]] std::shared_ptr<torch::jit::Graph> UnroundedGraph(torch::jit::Graph& reference,
                                                                const Task& task);

struct SplitReference {
  // It takes the reference's arguments, and returns a tuple of the constants.
  std::shared_ptr<torch::jit::Graph> constants;
  // It takes the reference's arguments and then each constant, and returns the reference's result.
  std::shared_ptr<torch::jit::Graph> call;
};

// `names` are variables of the reference. kInvalidInput: one is not a tensor that the function's
// outermost block computes, or depends on an input's values. libtorch's exceptions pass through.
[[nodiscard]] Result<SplitReference> SplitAtConstants(torch::jit::Graph& reference,
                                                      std::span<const std::string> names);

}  // namespace warpsmith
