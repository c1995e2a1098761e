// Chooses the sizes at which the host device checks a solution of a problem that it cannot run in
// full. Pure. Every function requires a task with a problem, a GPU case and a host case.
//
// A solution may rely on anything that holds at its problem's own sizes. A reduced size therefore
// leaves the same remainder as the own size, for as large a power of two as the budget allows. A
// multiple of a tile stays one, and a tail stays a tail.
#pragma once

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "common/model/tasks/task.h"

namespace warpsmith {

using DimNames = std::set<std::string>;

// This is an estimate from the shapes of a case's inputs and outputs.
struct CaseLoad {
  double elements = 0;    // The largest tensor has this many.
  double operations = 0;  // These are multiplications, or elements if there is no product.

  [[nodiscard]] bool Fits(const CaseLoad& budget) const {
    return elements <= budget.elements && operations <= budget.operations;
  }
};

constexpr CaseLoad kThinCase{0x1p18, 0x1p22};        // One core verifies it in 0.1 s.
constexpr CaseLoad kAlignedCase{0x1p22, 0x1p28};     // It takes seconds.
constexpr CaseLoad kLargestFullRun{0x1p26, 0x1p30};  // It takes up to a minute.
constexpr CaseLoad kLargestSample{0x1p28, 0x1p37};   // Only PyTorch computes all of it.

// Returns an infinite load if the dims leave a tensor of the task undefined or empty.
[[nodiscard]] CaseLoad LoadOf(const Task& task, const Dims& dims);

[[nodiscard]] inline const Dims& OwnSizes(const Task& task) { return task.cuda_cases.front().dims; }
// Returns whether the problem itself has these sizes, also as a test or as another workload.
[[nodiscard]] inline bool IsOwnCase(const Task& task, const Dims& dims) {
  return std::ranges::count(task.cuda_cases, dims, &Case::dims) > 0;
}
// Returns the own sizes of these dims.
[[nodiscard]] Dims OwnSizesOf(const Task& task, const DimNames& names);

// Returns the dims that a problem gives to its constructor, or that shape its weights.
[[nodiscard]] DimNames ConstructorDims(const Task& task);
// Returns whether a dim only counts matrices, as a batch of images does. Kernels rarely tile it.
[[nodiscard]] bool CountsMatrices(const Task& task, const std::string& name);
// Returns whether a dim only counts rows of activations, as a sequence length does.
[[nodiscard]] bool CountsRows(const Task& task, const std::string& name);

struct Reduction {
  Dims fixed;  // These dims take the given sizes.
  CaseLoad budget;
  bool below_host_cases = true;  // The reference may be undefined at such sizes.
};
// Returns the own sizes, reduced until they fit the budget or cannot shrink further.
[[nodiscard]] Dims ReducedSizes(const Task& task, const Reduction& reduction);

// Groups the dims whose own size no verified host case has. A group of several fits kThinCase
// with all its dims whole.
[[nodiscard]] std::vector<DimNames> UncheckedAxes(const Task& task);

// Returns the own sizes less an eighth. A grid that does not shrink with them is capped.
[[nodiscard]] Dims SlightlySmallerSizes(const Task& task);

// Returns ever larger sizes, each about twice the last, up to the own ones or kLargestFullRun.
[[nodiscard]] std::vector<Dims> GrowingSizes(const Task& task);

}  // namespace warpsmith
