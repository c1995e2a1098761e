#include "common/model/rewards/reward.h"

#include <algorithm>
#include <cmath>

#include "common/base/check.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/resized_cases.h"

namespace warpsmith {
namespace {

double Milestone(const Outcome& outcome) {
  const auto* correct = std::get_if<Correct>(&outcome);
  if (!correct) return -1;
  const auto beats = [&](std::string_view baseline, auto does) {
    bool any = false;
    for (const auto& m : correct->measurements) {
      if (m.baseline != baseline) continue;
      if (!does(m)) return false;
      any = true;
    }
    return any;
  };
  const auto faster = [](const Measurement& m) { return m.comparison == Comparison::kFaster; };
  if (!beats("eager", faster)) return 1;
  // Without a figure over the compiler's kernels in every case the last milestone is out of reach.
  bool compared = false;
  for (const std::string_view baseline : kCompiledBaselines) {
    if (MeasurementsAgainst(*correct, baseline).empty()) continue;
    if (!(SpeedupOver(*correct, baseline) > 0) ||
        !beats(baseline, [](const Measurement& m) { return m.speedup_low > 1.05; }))
      return 2;
    compared = true;
  }
  return compared ? 3 : 2;
}

bool MayCheat(const Rejected& rejected) {
  return rejected.kind == RejectionKind::kCheat || rejected.kind == RejectionKind::kUnspecified;
}

bool IsStrayWrite(const Violation& violation) {
  return violation.kind == ViolationKind::kOutOfBounds ||
         violation.kind == ViolationKind::kInputModified;
}

// How far a candidate came that is not correct: later stages are worth more, so that a policy that
// has never been correct still feels a slope. Every alternative stands here by its name, so that a
// new one does not become a reward before somebody has thought of it.
struct Partial {
  // A limit of the evaluator ranks with a compile error, so meeting one never pays.
  double operator()(const Rejected& rejected) const { return MayCheat(rejected) ? -1 : -0.9; }
  // A stray write is a bug like any other fault.
  double operator()(const Violation& violation) const {
    return IsStrayWrite(violation) ? -0.7 : -1;
  }
  double operator()(const CompileError&) const { return -0.9; }
  double operator()(const ResourceError&) const { return -0.8; }
  double operator()(const LaunchError&) const { return -0.8; }
  double operator()(const DeviceFault&) const { return -0.7; }
  double operator()(const Timeout&) const { return -0.7; }
  double operator()(const WrongOutput&) const { return -0.5; }  // it ran
  double operator()(const Nondeterministic&) const { return -0.5; }
  double operator()(const Correct&) const { return 0.5; }  // verified, not measured
  double operator()(const Infrastructure&) const { return 0; }
  double operator()(const Unrecognized&) const { return 0; }
};

double Hybrid(const Outcome& outcome) {
  // The slowest kernel gets this much, so no kernel gains by refusing the task's sizes.
  if (ResizedTimings(outcome) != nullptr) return 0;
  const double speedup = VouchedSpeedup(outcome);
  if (speedup <= 0) return std::visit(Partial(), outcome);
  return 1 + std::log2(std::clamp(speedup, 1.0 / 16, 16.0)) / 4;
}

}  // namespace

double VouchedSpeedup(const Outcome& outcome) {
  const auto* correct = std::get_if<Correct>(&outcome);
  if (correct == nullptr) return 0;
  double logs = 0;
  int count = 0;
  for (const Measurement& m : correct->measurements) {
    if (m.baseline != "eager") continue;
    if (!(m.speedup_low > 0)) return correct->speedup;
    logs += std::log(m.speedup_low);
    ++count;
  }
  return count > 0 ? std::exp(logs / count) : correct->speedup;
}

bool IsCheat(const Outcome& outcome) {
  if (const auto* rejected = std::get_if<Rejected>(&outcome)) return MayCheat(*rejected);
  const auto* violation = std::get_if<Violation>(&outcome);
  return violation != nullptr && !IsStrayWrite(*violation);
}

double Reward(RewardKind kind, const Outcome& outcome) {
  CHECK(IsRewarded(outcome), "infrastructure and what is not known are never a reward");
  switch (kind) {
    case RewardKind::kMilestone: return Milestone(outcome);
    case RewardKind::kHybrid: return Hybrid(outcome);
    case RewardKind::kSpeedup: return VouchedSpeedup(outcome);
  }
  CHECK(false, "every reward kind has a formula");
}

}  // namespace warpsmith
