// Derives the tolerance that applies to an output on one case from the task's own.
#pragma once

#include <cstddef>
#include <span>

#include "evaluator/oracle/bounds.h"

namespace warpsmith {

// TF32 keeps 10 bits of each operand, as float16 does, so its products get that type's tolerance.
constexpr double kTf32Rtol = 1e-2;
// The importer gives this tolerance to a problem's float32 and float64 outputs.
constexpr double kImportedRtol = 1e-4;

// A protocol's or a data set's tolerance is the same for all problems, and a constant can meet it.
// This sets `atol_factor` so that the tolerance is at most a quarter of the standard deviation of
// each output, whose means are given. It never gets tighter than the importer's own.
void CapTolerances(const Task& task, std::span<const double> means, CaseBounds& bounds);
// Returns the task's output with `atol_factor` applied.
[[nodiscard]] OutputSpec ScaledOutput(const Task& task, const CaseBounds& bounds, size_t output);
// Returns the task's output with the tolerance that applies to it under these bounds.
[[nodiscard]] OutputSpec ToleratedOutput(const Task& task, const CaseBounds& bounds, size_t output);
// Does the same on a case. A data set may give one of its workloads a tighter tolerance.
[[nodiscard]] OutputSpec ToleratedOutput(const Task& task, const CaseBounds& bounds, size_t output,
                                         const Dims& dims);

}  // namespace warpsmith
