// The oracle's steps that differ when a solution runs directly (evaluator/runner/direct_runner.h).
#pragma once

#include <cstdint>

#include "evaluator/oracle/bench.h"

namespace warpsmith {

// Returns the task with weights that no input pattern changes. A real module may transform its
// weights once, so they stay the same during an evaluation.
[[nodiscard]] Task WithFixedWeights(Task task);

// Returns the plan of a case, which has only the task's buffers. The weights are drawn from `seed`.
[[nodiscard]] ResolvedPlan DirectPlan(const Task& task, RecordRequest request, uint64_t seed);

// Has the solution built and warmed up, on data that no judged run gets.
[[nodiscard]] Ending LoadDirectly(Bench& bench, const ResolvedPlan& plan);

// On a GPU, a module's results are copied to the outputs within its time. This returns the time of
// that copy, which the baselines then pay too, or 0.
[[nodiscard]] Result<double> OutputCopyUs(Bench& bench, const BufferSet& from, const BufferSet& to);

}  // namespace warpsmith
