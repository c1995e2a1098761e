// The runner's half of a device: it launches what it is told and knows no expected value. Real:
// devices/cuda, devices/host; a hostile fake is in the oracle's tests. Thread-compatible.
#pragma once

#include <span>
#include <variant>

#include "common/base/clock.h"
#include "common/model/devices/device_kind.h"
#include "common/model/tasks/plan.h"
#include "schema/child.h"

namespace warpsmith {

// How long oracle and runner wait for each other awake: beside a hand-over, of which there are some
// fifty an evaluation, what a core takes to wake is much. Not where they would take a core from the
// candidate.
inline Duration AwakeFor(DeviceKind kind) {
  return TraitsOf(kind).shares_host_cores ? Duration{} : std::chrono::milliseconds(20);
}

// A module without code and buffers only makes the runner release those of the last one.
[[nodiscard]] inline bool OnlyUnloads(const LoadModule& module) {
  return module.binary.empty() && module.modules.empty() && module.plan == ResolvedPlan{};
}

// The indices of the steps that a run executes. The one that begins at 0 also zero-fills.
struct StepRange {
  size_t begin = 0;
  size_t end = 0;
};

[[nodiscard]] inline StepRange StepsOf(const ResolvedPlan& plan, PlanPart part) {
  return {.begin = part == PlanPart::kCall ? SetupSteps(plan) : 0,
          .end = part == PlanPart::kSetup ? SetupSteps(plan) : plan.launches.size()};
}

class RunnerDevice {
 public:
  virtual ~RunnerDevice() = default;

  using Reply = std::variant<Done, Failed>;

  virtual Reply Load(const LoadModule& module) = 0;
  // Takes the descriptors over: closes them when no longer needed, also on failure.
  virtual Reply Bind(const BindBuffers& buffers, std::span<const int> fds) = 0;
  virtual Reply Run(const RunPlan& run) = 0;
  // Returns whether another Load may follow a DeviceFault.
  virtual bool survives_faults() const { return false; }
  // Runs the plan on a set to read the device's counters, where it was made for that: such a one
  // times nothing. Says itself why there are none.
  virtual Profiled Profile(const ProfilePlan&) {
    return {.unavailable = "this device has no counters"};
  }
};

}  // namespace warpsmith
