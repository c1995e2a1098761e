// Finds a solution that leaves all of the reference's work to PyTorch, although its output needs
// its kernels. Such a kernel only undoes a change that the solution has made itself.
//
// Two tests complement each other. The first compares the operators, and so does not depend on what
// the kernel undoes. The second compares values, and so does not depend on how the operators are
// spelled.
#pragma once

#include <cstddef>

#include "evaluator/oracle/bench.h"
#include "evaluator/oracle/plan_variants.h"

namespace warpsmith {

// Rejects the plan as the baseline if PyTorch runs each operator of the reference on tensors of the
// same sizes, or if an operator computes the output without the timed kernels. `variants` must have
// been prepared for the plan.
[[nodiscard]] Ending CheckWorkLeftToPytorch(Bench& bench, size_t case_index,
                                            const ResolvedPlan& plan, PlanVariants& variants);

}  // namespace warpsmith
