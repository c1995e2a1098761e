// The outcomes of a candidate that may be valid, but that meets a limit of the evaluator.
//
// A documented limit is a rejection of one of the last three kinds. Valid host code that the
// recorder's headers lack is an infrastructure outcome, which is never retried. That has the kind
// `internal`, because a coordinator or learner of an earlier release refuses a kind that it does
// not know.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "schema/outcome.h"

namespace warpsmith {

constexpr std::string_view kUnsupportedPrefix = "Warpsmith does not support this valid code: ";

[[nodiscard]] inline Outcome UnsupportedCode(std::string_view reason) {
  return Infrastructure{InfrastructureKind::kInternal,
                        std::string(kUnsupportedPrefix).append(reason)};
}

[[nodiscard]] inline bool IsUnsupportedCode(const Infrastructure& failure) {
  return failure.kind == InfrastructureKind::kInternal &&
         failure.detail.starts_with(kUnsupportedPrefix);
}

[[nodiscard]] inline bool IsUnsupportedCode(const Outcome& outcome) {
  const auto* failure = std::get_if<Infrastructure>(&outcome);
  return failure != nullptr && IsUnsupportedCode(*failure);
}

[[nodiscard]] inline Rejected UnsupportedOnHost(std::string_view feature) {
  return {std::string("unsupported on the host device: ").append(feature),
          RejectionKind::kNeedsGpu};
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
