// Groups the steps of a plan for a profile, and derives each group's work from its sizes. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "schema/outcome.h"
#include "schema/plan.h"

namespace warpsmith {

struct StepGroup {
  std::vector<size_t> steps;  // These are indices into the plan's launches.
  StepProfile profile;        // It has no time, and only a library step has `flops`.
};

// Steps with the same name and sizes form one group, in the order of their first steps. If that
// gives more than `limit` groups, the name alone decides. Uploads of constants are left out.
[[nodiscard]] std::vector<StepGroup> GroupSteps(const ResolvedPlan& plan,
                                                const CompiledCandidate& code, size_t limit);

// Adds the counts of the host device, which are untrusted and have one entry per step.
void AddCountedWork(std::span<const LaunchWork> counted, std::vector<StepGroup>& groups);

}  // namespace warpsmith
