#include "evaluator/recorder/core/call_plans.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "common/suite/aten_operators.h"
#include "evaluator/recorder/core/model_outputs.h"
#include "evaluator/recorder/core/setup_steps.h"
#include "evaluator/recorder/core/temp_layout.h"
#include "evaluator/recorder/core/weight_inputs.h"

namespace warpsmith {
namespace {

// A solution that passes a counter to its kernel has another plan in every call.
constexpr size_t kMaxDistinctCalls = 8;
// This exceeds KernelBench's trials and warm-up calls, and it is odd, so that a state with a period
// of two differs from the one in the second call.
constexpr size_t kLongSequence = 9;

// Permutes the last `order.size()` steps. The indices in `order` count from the first of those.
void ReorderSteps(std::span<const size_t> order, std::vector<ResolvedLaunch>& steps) {
  const std::span<ResolvedLaunch> last = std::span(steps).last(order.size());
  std::vector<ResolvedLaunch> reordered;
  reordered.reserve(order.size());
  for (const size_t index : order) reordered.push_back(std::move(last[index]));
  std::ranges::move(reordered, last.begin());
}

// The temps are not laid out yet, so a snapshot's destination is a buffer below -1 until they are.
constexpr int32_t kFirstSnapshot = -2;

// Inserts the copies around the two steps at `pair_at`, and returns the bytes of one snapshot.
uint64_t InsertSnapshots(std::span<const int32_t> shared, size_t pair_at, const ResolvedPlan& blank,
                         std::vector<ResolvedLaunch>& steps) {
  uint64_t total = 0;
  for (size_t snapshot = kSnapshots; snapshot-- > 0;) {
    total = 0;
    for (const int32_t buffer : shared) {
      const uint64_t bytes = BytesOf(blank.buffers[static_cast<size_t>(buffer)]);
      if (std::cmp_greater(kSnapshots * (total + bytes), blank.temp_limit_bytes)) continue;
      const ResolvedArgument to{.buffer = kFirstSnapshot - static_cast<int32_t>(snapshot),
                                .offset = static_cast<int64_t>(total)};
      steps.insert(
          steps.begin() + static_cast<std::ptrdiff_t>(pair_at + snapshot),
          {.arguments = {to, {.buffer = buffer}},
           .kind = StepKind::kCopy,
           .transfer = {.bytes = bytes, .destination_pitch = bytes, .source_pitch = bytes}});
      total += bytes;
    }
  }
  return total;
}

}  // namespace

std::optional<CallCheck> CheckOfOrder(const Reordering& order, std::vector<ResolvedLaunch> steps,
                                      const ResolvedPlan& blank, const PlanOfSteps& plan_of) {
  ReorderSteps(order.steps, steps);
  const size_t pair_at = steps.size() - order.steps.size() + order.pair_at;
  CallCheck check{.call = order.call + 1,
                  .snapshot_bytes = InsertSnapshots(order.shared, pair_at, blank, steps)};
  const size_t snapshots = check.snapshot_bytes > 0 ? kSnapshots : 0;
  auto plan = plan_of(std::move(steps), snapshots);
  if (std::holds_alternative<Outcome>(plan)) return std::nullopt;
  check.plan = std::get<ResolvedPlan>(std::move(plan));
  std::vector<BufferSpec>& buffers = check.plan.buffers;
  for (ResolvedLaunch& step : check.plan.launches)
    if (step.kind == StepKind::kCopy && step.arguments[0].buffer <= kFirstSnapshot)
      step.arguments[0].buffer =
          static_cast<int32_t>(buffers.size()) + (kFirstSnapshot - step.arguments[0].buffer);
  buffers.insert(buffers.end(), snapshots,
                 {.name = "a snapshot",
                  .role = BufferRole::kTemp,
                  .dtype = Dtype::kUint8,
                  .shape = {static_cast<int64_t>(check.snapshot_bytes)}});
  if (buffers.size() > kMaxRecordedBuffers) return std::nullopt;
  return check;
}

std::variant<ResolvedPlan, Outcome> FinishRecordedPlan(const Task& task, ResolvedPlan plan,
                                                       uint64_t temp_limit_bytes,
                                                       size_t spare_buffers) {
  if (plan.launches.size() > kMaxRecordedSteps)
    return ResourceError{fmt::format("the host code makes {} launches and copies; at most {}",
                                     plan.launches.size(), kMaxRecordedSteps)};
  if (auto refusal = OperatorsRefusal(task, plan))
    return Rejected{std::move(*refusal), RejectionKind::kCheat};
  if (auto failure = LayOutTemps(temp_limit_bytes, plan, spare_buffers)) return std::move(*failure);
  return plan;
}

CallPlans::CallPlans(const Task& task, const ResolvedPlan& blank, uint64_t temp_limit_bytes,
                     std::vector<ModelCall> calls)
    : task_(task),
      blank_(blank),
      temp_limit_bytes_(temp_limit_bytes),
      calls_(blank.buffers, std::move(calls)) {}

std::variant<ResolvedPlan, Outcome> CallPlans::Last() const {
  const size_t last = calls_.size() - 1;
  if (last > 0 && !UsesArguments(calls_.Alone(last)) && UsesArguments(calls_.Alone(0))) {
    size_t first = 1;
    while (UsesArguments(calls_.Alone(first))) ++first;
    return Rejected{
        fmt::format(
            "call {} of forward ignores its arguments, so it replays an earlier result; every call "
            "gets new values, also in a tensor that it has seen before",
            first + 1),
        RejectionKind::kCheat};
  }
  return PlanOf(calls_.Alone(last), temp_limit_bytes_, 0);
}

std::variant<std::vector<CallCheck>, Outcome> CallPlans::Checks() const {
  std::vector<CallCheck> checks;
  for (size_t call = 0; call < calls_.size() && checks.size() < kMaxDistinctCalls; ++call) {
    // A later call then has the first call's plan if it only reuses that call's work on weights.
    ModelCall alone = calls_.Alone(call);
    for (ResolvedLaunch& step : alone.steps) step.setup = false;
    auto plan = PlanOf(std::move(alone), temp_limit_bytes_, 0);
    if (auto* failure = std::get_if<Outcome>(&plan)) return std::move(*failure);
    if (std::ranges::count(checks, std::get<ResolvedPlan>(plan), &CallCheck::plan) == 0)
      checks.push_back({.call = call + 1, .plan = std::get<ResolvedPlan>(std::move(plan))});
  }
  if (checks.size() == 1) checks.clear();
  if (calls_.KeepsDeviceState()) {
    AddSequence(2, checks);
    if (calls_.size() > 2) AddSequence(std::min(calls_.size(), kLongSequence), checks);
  }
  return checks;
}

std::optional<CallCheck> CallPlans::Reordered(const Reordering& order) const {
  ModelCall alone = calls_.Alone(order.call);
  return CheckOfOrder(order, std::move(alone.steps), blank_,
                      [&](std::vector<ResolvedLaunch> steps, size_t spare_buffers) {
                        return PlanOf({.steps = std::move(steps), .results = alone.results},
                                      2 * temp_limit_bytes_, spare_buffers);
                      });
}

std::variant<ResolvedPlan, Outcome> CallPlans::PlanOf(ModelCall call, uint64_t temp_limit_bytes,
                                                      size_t spare_buffers,
                                                      bool is_sequence) const {
  ResolvedPlan plan = blank_;
  plan.launches = std::move(call.steps);
  if (const Status bound = BindModelOutputs(call.results, plan); !bound)
    return WrongShape(bound.error().message);
  if (TimesWorkOnWeights(task_))
    for (ResolvedLaunch& step : plan.launches) step.setup = false;
  HoistSetupSteps(plan);
  // Each call of a sequence has met the task's `ops`, and a refusal here would only drop a check.
  const Task unrestricted;
  return FinishRecordedPlan(is_sequence ? unrestricted : task_, std::move(plan), temp_limit_bytes,
                            spare_buffers);
}

// A sequence that exceeds the limits of one plan is left out, because each of its calls fits.
void CallPlans::AddSequence(size_t count, std::vector<CallCheck>& checks) const {
  ModelCall sequence = calls_.InSequence(count);
  CallCheck check{.call = count, .calls_run = count};
  for (size_t input = 0; input < sequence.arguments.size(); ++input)
    if (sequence.arguments[input] >= 0 && BytesOf(blank_.buffers[input]) > 0)
      check.earlier_inputs.push_back(input);
  auto plan = PlanOf(std::move(sequence), 2 * temp_limit_bytes_, check.earlier_inputs.size(),
                     /*is_sequence=*/true);
  if (std::holds_alternative<Outcome>(plan)) return;
  check.plan = std::get<ResolvedPlan>(std::move(plan));
  for (const size_t input : check.earlier_inputs) {
    const auto buffer = static_cast<int32_t>(check.plan.buffers.size());
    BufferSpec& earlier = check.plan.buffers.emplace_back(blank_.buffers[input]);
    earlier.name = "an earlier " + earlier.name;
    earlier.role = BufferRole::kTemp;
    const ResolvedArgument placeholder{.offset = static_cast<int64_t>(input)};
    for (ResolvedLaunch& step : check.plan.launches)
      if (step.kind == StepKind::kCopy && step.arguments[1] == placeholder)
        step.arguments[1] = {.buffer = buffer};
  }
  if (check.plan.buffers.size() <= kMaxRecordedBuffers) checks.push_back(std::move(check));
}

}  // namespace warpsmith
