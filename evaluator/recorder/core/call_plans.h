// Chooses the plans by which the calls of a ModelNew are verified and timed. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "evaluator/recorder/core/model_calls.h"
#include "evaluator/recorder/core/stream_hazards.h"
#include "schema/outcome.h"
#include "schema/plan.h"
#include "schema/task.h"

namespace warpsmith {

// A plan that is verified but not timed.
struct CallCheck {
  size_t call = 1;  // Its outputs are those of this call, counted from 1.
  size_t calls_run = 1;
  ResolvedPlan plan;
  // The plan's last buffers must hold other values of these inputs, for the earlier calls.
  std::vector<size_t> earlier_inputs;
  // If this is set, the plan has its steps in another order that their streams allow. The text
  // explains a wrong result.
  std::string missing_wait;
  std::string hint;  // This is a likely cause of a wrong result, or empty.
  // If this is not 0, the plan's last kSnapshots buffers have this size. They hold the memory that
  // two concurrent steps share: before both, between them, and after both.
  uint64_t snapshot_bytes = 0;
  bool has_benchmark = false;  // The plan adds Triton's benchmark to a candidate's only call.
};

constexpr size_t kSnapshots = 3;

class CallPlans {
 public:
  // `blank` has one temp per allocation and no steps. All references must outlive this object.
  CallPlans(const Task& task, const ResolvedPlan& blank, uint64_t temp_limit_bytes,
            std::vector<ModelCall> calls);

  // Returns the plan of the last call. The outcome is Rejected if a call ignores its arguments.
  [[nodiscard]] std::variant<ResolvedPlan, Outcome> Last() const;

  // Returns nothing if all calls have the same plan and share no device memory. Otherwise it
  // returns the first few distinct plans, and sequences of calls that show state on the device.
  [[nodiscard]] std::variant<std::vector<CallCheck>, Outcome> Checks() const;

  // Returns the check of one call with its steps in another order. See CheckOfOrder.
  [[nodiscard]] std::optional<CallCheck> Reordered(const Reordering& order) const;

 private:
  std::variant<ResolvedPlan, Outcome> PlanOf(ModelCall call, uint64_t temp_limit_bytes,
                                             size_t spare_buffers, bool is_sequence = false) const;
  void AddSequence(size_t count, std::vector<CallCheck>& checks) const;

  const Task& task_;
  const ResolvedPlan& blank_;
  const uint64_t temp_limit_bytes_;
  const ModelCalls calls_;
};

// Turns steps into a plan that has room for `spare_buffers` more buffers.
using PlanOfSteps = std::function<std::variant<ResolvedPlan, Outcome>(
    std::vector<ResolvedLaunch> steps, size_t spare_buffers)>;

// Permutes the last steps as `order` says, and adds the copies that take its snapshots. `blank` has
// the buffers to which the steps refer. Returns nothing if the plan exceeds a limit, because the
// recorded order fits.
[[nodiscard]] std::optional<CallCheck> CheckOfOrder(const Reordering& order,
                                                    std::vector<ResolvedLaunch> steps,
                                                    const ResolvedPlan& blank,
                                                    const PlanOfSteps& plan_of);

// Applies the limits of every recorded plan, and lays out its temps. See LayOutTemps.
[[nodiscard]] std::variant<ResolvedPlan, Outcome> FinishRecordedPlan(const Task& task,
                                                                     ResolvedPlan plan,
                                                                     uint64_t temp_limit_bytes,
                                                                     size_t spare_buffers = 0);

}  // namespace warpsmith
