#include "common/model/outcomes/unsupported.h"

#include "common/model/devices/worker_parts.h"

namespace warpsmith {
namespace {

constexpr std::string_view kRefusedSizesPrefix =
    "the solution refuses the host device's sizes, and ";

RejectionKind RejectionKindOf(const Outcome& outcome) {
  if (const auto* rejected = std::get_if<Rejected>(&outcome)) return rejected->kind;
  const auto* failure = std::get_if<Infrastructure>(&outcome);
  if (failure == nullptr) return RejectionKind::kUnspecified;
  if (IsUnsupportedCode(*failure)) return RejectionKind::kNeedsDirect;
  if (failure->detail.starts_with(kRefusedSizesPrefix)) return RejectionKind::kNeedsGpu;
  return RejectionKind::kUnspecified;
}

}  // namespace

Outcome RefusedSizes(const std::string& why) {
  return Infrastructure{InfrastructureKind::kOutOfMemory,
                        std::string(kRefusedSizesPrefix) + why + "; use --exact-sizes or a GPU"};
}

Outcome AsSeenInTraining(const Outcome& outcome) {
  const auto* failure = std::get_if<Infrastructure>(&outcome);
  if (failure == nullptr) return outcome;
  if (MeetsALimit(outcome)) return Rejected{failure->detail, RejectionKindOf(outcome)};
  // The task asks for direct execution. Every other missing part is the candidate's choice.
  if (failure->provoked || (IsMissingPart(*failure) && !IsMissingPart(*failure, kDirectPart)))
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
