// What a candidate's death means, in words: "write to a read-only buffer: argument 0 (x), byte
// offset 0, block (0,0,0) thread (0,0,0)". The report is the candidate's process's own, so every
// number in it is checked against the plan. Pure.
#pragma once

#include <string>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "devices/host/candidate_process.h"
#include "devices/ttir/executor.h"

namespace warpsmith {

// Returns the outcome of a run that has made steady progress until its time limit.
[[nodiscard]] Rejected TooSlowOnHost();

// DeviceFault, Timeout where the process was killed at its limit, or a limit of the host device.
Outcome DescribeDeath(const CandidateDeath& death, const ResolvedPlan& plan,
                      const std::vector<KernelInfo>& kernels);

// The same for a fault of the Triton launch at `step`, whose text starts with the author's line.
Outcome DescribeTritonFault(const ttir::Fault& fault, size_t step, const ResolvedPlan& plan,
                            const std::vector<KernelInfo>& kernels);

}  // namespace warpsmith
