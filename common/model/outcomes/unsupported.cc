#include "common/model/outcomes/unsupported.h"

#include "common/model/devices/worker_parts.h"

namespace warpsmith {
namespace {

RejectionKind RejectionKindOf(const Outcome& outcome) {
  if (const auto* rejected = std::get_if<Rejected>(&outcome)) return rejected->kind;
  if (HasKind(outcome, InfrastructureKind::kUnsupported)) return RejectionKind::kNeedsDirect;
  if (HasKind(outcome, InfrastructureKind::kRefusedSizes)) return RejectionKind::kNeedsGpu;
  return RejectionKind::kUnspecified;
}

}  // namespace

Outcome RefusedSizes(const std::string& why) {
  return Infrastructure{
      InfrastructureKind::kRefusedSizes,
      "the solution refuses the host device's sizes, and " + why + "; use --exact-sizes or a GPU"};
}

Outcome AsSeenInTraining(const Outcome& outcome) {
  const auto* failure = std::get_if<Infrastructure>(&outcome);
  if (failure == nullptr) return outcome;
  if (MeetsALimit(outcome)) return Rejected{failure->detail, RejectionKindOf(outcome)};
  // The task asks for direct execution. Every other missing part is the candidate's choice.
  if (failure->provoked ||
      (failure->kind == InfrastructureKind::kMissingPart && failure->part != kDirectPart))
    return Rejected{failure->detail, RejectionKind::kUnsupported};
  return outcome;
}

bool MeetsALimit(const Outcome& outcome) {
  const RejectionKind kind = RejectionKindOf(outcome);
  return kind == RejectionKind::kNeedsGpu || kind == RejectionKind::kNeedsDirect ||
         kind == RejectionKind::kUnsupported;
}

bool NeedsDirectExecution(const Outcome& outcome) {
  return RejectionKindOf(outcome) == RejectionKind::kNeedsDirect;
}

std::string RemedyFor(const Outcome& outcome) {
  if (NeedsDirectExecution(outcome))
    return "--host-code direct would judge it, if you trust the code";
  if (RejectionKindOf(outcome) != RejectionKind::kNeedsGpu) return "";
  return "--device cuda would judge it, and --compile-for sm_90a checks without a GPU that it "
         "compiles";
}

}  // namespace warpsmith
