// Whether what a worker says of its work can be true of the task, of the devices that the worker
// has, and of the policy that wrote. No honest worker of this release or of the one before says
// what is refused here (kInvalidInput, with the reason); a dishonest one is held to a lie that fits
// itself. Pure.
#pragma once

#include <span>
#include <string_view>

#include "common/base/result.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/tasks/task.h"
#include "schema/trajectory.h"

namespace warpsmith {

// Its task, a device of the worker's, and for a correct candidate measurements of the task's own
// cases: positive times, a speed-up that follows from them, nothing below the case's floor.
// Where MayResize holds, the train cases may be those that the solution accepts.
// Infrastructure, and what a later release says, pass: neither is ever a reward.
Status CheckEvaluation(const Evaluation& evaluation, const Task& task,
                       std::span<const DeviceFacts> devices);

// The reward is that of the outcome, where this release has its formula. A run's own `formula`
// replaces `kind`.
Status CheckReward(const Judged& judged, RewardKind kind, std::string_view formula = {});

// One probability and one mark for each id, ids that this kind of policy has, and nothing earned.
Status CheckGeneration(const Generation& generation, const PolicyKind* policy);

// The tokens and the cost are possible for one request with its retries.
[[nodiscard]] Status CheckSpending(const Spending& spent);

// More than this over eager PyTorch is no kernel's doing, whatever was measured.
constexpr double kMostSpeedup = 10'000;
// An outcome that claims more becomes infrastructure that says so: counted, told, never a reward.
// Whether it did.
bool MaskAbsurdSpeedup(Outcome& outcome);

}  // namespace warpsmith
