// Validates an untrusted recording and turns it into a plan for one case. Pure.
//
// The plan runs all steps on one stream, in the order of the host code's calls. stream_hazards.h
// checks that the recorded streams guarantee the same result. The plan refers to memory
// only by buffer and offset, and every transfer and tensor view lies inside its buffer. Pointer
// types are not compared with buffer types, because host code may cast a pointer on purpose.
#pragma once

#include <cstddef>
#include <variant>
#include <vector>

#include "evaluator/recorder/core/call_plans.h"
#include "evaluator/recorder/core/tunings.h"
#include "schema/outcome.h"
#include "schema/plan.h"
#include "schema/recording.h"
#include "schema/task.h"

namespace warpsmith {

constexpr size_t kMaxRecordedAllocations = 131072;
constexpr size_t kMaxStreamOperations = 262144;
constexpr size_t kMaxRecordedUploadBytes = 1 << 20;  // This limits all uploads of a call together.

// `request` must come from MakeRecordRequest for `task`. The outcome is the candidate's fault:
//   Rejected       The host code did something unsupported or invalid.
//   ResourceError  It exceeded a limit of the device, the kernel or the task.
//   LaunchError    It raised an exception or aborted.
//   CompileError   Triton's front end rejected a kernel.
// A message about a step names its source line: "line 12: launch 2 (scale<4>): block: ...".
// The plan is that of a ModelNew's last call.
// Without `configs`, the plan has the first configuration of each tuning.
[[nodiscard]] std::variant<ResolvedPlan, Outcome> ResolveRecording(
    const Recording& recording, const RecordRequest& request, const CompiledCandidate& compiled,
    const Task& task, const TunedConfigs& configs = {});

// Returns the plans that verify a ModelNew's other calls, an autotuner's benchmark, and other
// orders of concurrent steps.
// ResolveRecording must have accepted the same arguments.
[[nodiscard]] std::variant<std::vector<CallCheck>, Outcome> ResolveCallChecks(
    const Recording& recording, const RecordRequest& request, const CompiledCandidate& compiled,
    const Task& task, const TunedConfigs& configs = {});

}  // namespace warpsmith
