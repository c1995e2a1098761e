#include "common/wire/stored_causes.h"

#include "schema/outcome.h"

namespace warpsmith {

// These texts are copies on purpose: today's messages may change, and stored ones cannot.
void ReadStoredCause(Infrastructure& failure) {
  constexpr std::string_view kLacks = "the worker lacks the part `";
  const std::string_view detail = failure.detail;
  const auto was = [&](InfrastructureKind kind, std::string_view start) {
    return failure.kind == kind && detail.starts_with(start);
  };
  if (was(InfrastructureKind::kInternal, "Warpsmith does not support this valid code: ")) {
    failure.kind = InfrastructureKind::kUnsupported;
  } else if (was(InfrastructureKind::kInternal, kLacks)) {
    failure.kind = InfrastructureKind::kMissingPart;
    failure.part = detail.substr(kLacks.size(), detail.find('`', kLacks.size()) - kLacks.size());
  } else if (was(InfrastructureKind::kOutOfMemory,
                 "the solution refuses the host device's sizes")) {
    failure.kind = InfrastructureKind::kRefusedSizes;
  }
}

void ReadStoredCause(WrongOutput& failure) {
  if (failure.report.pattern.ends_with("needs full precision: pass input_precision=\"ieee\""))
    failure.cause = Cause::kTf32;
}

bool IsStoredGpuFault(std::string_view why) { return why.starts_with("GPU fault: "); }

}  // namespace warpsmith
