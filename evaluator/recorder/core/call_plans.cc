#include "evaluator/recorder/core/call_plans.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/model/outcomes/outcome.h"
#include "common/model/tasks/plan.h"
#include "common/suite/aten_operators.h"
#include "evaluator/recorder/core/model_outputs.h"
#include "evaluator/recorder/core/temp_layout.h"

namespace warpsmith {
namespace {

// A solution that passes a counter to its kernel has another plan in every call.
constexpr size_t kMaxDistinctCalls = 8;
// This exceeds KernelBench's trials and warm-up calls, and it is odd, so that a state with a period
// of two differs from the one in the second call.
constexpr size_t kLongSequence = 9;

}  // namespace

void ReorderSteps(std::span<const size_t> order, std::vector<ResolvedLaunch>& steps) {
  const std::span<ResolvedLaunch> last = std::span(steps).last(order.size());
  std::vector<ResolvedLaunch> reordered;
  reordered.reserve(order.size());
  for (const size_t index : order) reordered.push_back(std::move(last[index]));
  std::ranges::move(reordered, last.begin());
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
    auto plan = PlanOf(calls_.Alone(call), temp_limit_bytes_, 0);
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

std::variant<ResolvedPlan, Outcome> CallPlans::Reordered(size_t call,
                                                         std::span<const size_t> order) const {
  ModelCall alone = calls_.Alone(call);
  ReorderSteps(order, alone.steps);
  return PlanOf(std::move(alone), 2 * temp_limit_bytes_, 0);
}

std::variant<ResolvedPlan, Outcome> CallPlans::PlanOf(ModelCall call, uint64_t temp_limit_bytes,
                                                      size_t spare_buffers) const {
  ResolvedPlan plan = blank_;
  plan.launches = std::move(call.steps);
  if (const Status bound = BindModelOutputs(call.results, plan); !bound)
    return WrongShape(bound.error().message);
  return FinishRecordedPlan(task_, std::move(plan), temp_limit_bytes, spare_buffers);
}

// A sequence that exceeds the limits of one plan is left out, because each of its calls fits.
void CallPlans::AddSequence(size_t count, std::vector<CallCheck>& checks) const {
  ModelCall sequence = calls_.InSequence(count);
  CallCheck check{.call = count, .calls_run = count};
  for (size_t input = 0; input < sequence.arguments.size(); ++input)
    if (sequence.arguments[input] >= 0 && BytesOf(blank_.buffers[input]) > 0)
      check.earlier_inputs.push_back(input);
  auto plan = PlanOf(std::move(sequence), 2 * temp_limit_bytes_, check.earlier_inputs.size());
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
