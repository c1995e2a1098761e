// The outcomes of a candidate that may be valid, but that meets a limit of the evaluator.
//
// A documented limit is a rejection of one of the last three kinds. Valid host code that the
// recorder's headers lack is an infrastructure outcome, which is never retried.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "common/model/outcomes/outcome.h"
#include "schema/outcome.h"

namespace warpsmith {

constexpr std::string_view kUnsupportedPrefix = "Warpsmith does not support this valid code: ";

[[nodiscard]] inline Outcome UnsupportedCode(std::string_view reason) {
  return Infrastructure{InfrastructureKind::kUnsupported,
                        std::string(kUnsupportedPrefix).append(reason)};
}

// Returns whether the failure is a limit of the worker, which another try would meet again.
[[nodiscard]] inline bool IsPermanent(InfrastructureKind kind) {
  return kind == InfrastructureKind::kUnsupported || kind == InfrastructureKind::kMissingPart ||
         kind == InfrastructureKind::kRefusedSizes;
}

[[nodiscard]] inline Rejected UnsupportedOnHost(std::string_view feature,
                                                Cause cause = Cause::kOther) {
  return {std::string("unsupported on the host device: ").append(feature), RejectionKind::kNeedsGpu,
          cause};
}

// Returns a failure that the candidate has caused, although it may not be a fault of the candidate.
// A worker withdraws the mark if a control fails too (evaluator/shell/failure_attribution.h).
[[nodiscard]] inline Outcome Provoked(InfrastructureKind kind, std::string detail) {
  return Infrastructure{.kind = kind, .detail = std::move(detail), .provoked = true};
}

// Returns the outcome of a solution that accepts only sizes which the host device cannot run.
[[nodiscard]] Outcome RefusedSizes(const std::string& why);

// Returns the outcome as training sees it. An infrastructure outcome is masked, so a policy could
// avoid a bad reward by provoking one. Those that the candidate causes therefore become
// rejections: a limit, a provoked failure, and the use of a part that the worker lacks.
[[nodiscard]] Outcome AsSeenInTraining(const Outcome& outcome);

// Returns whether the outcome is one of this file's, which a score lists apart.
[[nodiscard]] bool MeetsALimit(const Outcome& outcome);
// Returns whether direct execution lacks the limit that the candidate has met.
[[nodiscard]] bool NeedsDirectExecution(const Outcome& outcome);
// Returns a sentence that names the flag or device which would judge the candidate, or "".
[[nodiscard]] std::string RemedyFor(const Outcome& outcome);

}  // namespace warpsmith
