#include "evaluator/oracle/last_block.h"

#include <chrono>
#include <utility>
#include <variant>
#include <vector>

#include "evaluator/oracle/tolerances.h"

namespace warpsmith {
namespace {

constexpr Duration kSampleLimit = std::chrono::seconds(30);

Ending RunOn(Bench& bench, const ResolvedPlan& plan, const BufferSet& set) {
  if (plan.launches.empty()) return std::nullopt;
  if (Ending ending = Load(bench, plan)) return ending;
  if (Ending ending = Lend(bench, Stage::kVerify, set)) return ending;
  const RunPlan run{.sets = {set.number()}, .dirty_shared = true};
  auto answer = bench.runner.Call(Stage::kVerify, run, {}, kSampleLimit);
  auto* outcome = std::get_if<Outcome>(&answer);
  return outcome != nullptr ? Ending(std::move(*outcome)) : std::nullopt;
}

// Measuring PyTorch's error would take several runs in fp64. With `few_draws`, the judge measures
// it only for an output that fails without it.
CaseBounds BoundsAround(const Task& task, const Values& native, bool tf32) {
  CaseBounds bounds{.errors = std::vector<ErrorStats>(native.size()),
                    .local = std::vector<std::optional<LocalTolerance>>(native.size()),
                    .tf32 = tf32,
                    .few_draws = true};
  std::vector<double> means;
  for (size_t output = 0; output < native.size(); ++output) {
    bounds.expected_rms.push_back(RmsOf(native, output));
    means.push_back(task.outputs[output].atol ? SummaryOf(native, output).mean : 0);
  }
  CapTolerances(task, means, bounds);
  return bounds;
}

}  // namespace

std::optional<Ending> VerifyLastBlock(Bench& bench, const Case& judged, ResolvedPlan plan) {
  if (plan.launches.empty() || !IsKernelLaunch(plan.launches.back()) ||
      bench.plans.CodeOf(plan).kernels[static_cast<size_t>(plan.launches.back().kernel)].atomics)
    return std::nullopt;
  const auto listed = bench.known.Bounds(0);
  if (!listed) return Ending(InfrastructureFrom(listed.error()));
  if (auto sets = SetsThatFit(bench, plan, {}); std::holds_alternative<Outcome>(sets))
    return std::nullopt;
  for (ResolvedLaunch& step : plan.launches) step.setup = false;
  ResolvedPlan last = plan;
  last.launches = {plan.launches.back()};
  last.last_blocks_only = true;
  for (BufferSpec& buffer : last.buffers) buffer.zero = false;
  plan.launches.pop_back();

  const StageClock clock(bench.stages, Stage::kVerify);
  const Task& task = bench.known.task();
  MakeRoomFor(bench, plan);
  BufferSet set(bench.device, task, judged, plan, 0);
  const Status filled = set.Allocate(Placement::kEndsAtGuard).and_then([&] {
    return set.Fill(bench.random.Fork(), DrawPoison(bench.random));
  });
  if (!filled) return Ending(InfrastructureFrom(filled.error()));
  if (Ending ending = RunOn(bench, plan, set)) return ending;
  std::vector<Values> before;
  for (size_t output = 0; output < task.outputs.size(); ++output)
    before.push_back(CloneOf(set.outputs(), output));
  if (Ending ending = RunOn(bench, last, set)) return ending;

  const Slicing unsliced;
  Truth truth(bench.known.reference(), judged.dims, set, plan.buffers, unsliced);
  const Result<Values> native = truth.Native();
  if (!native) return Ending(InfrastructureFrom(native.error()));
  bool has_sample = false;
  for (size_t output = 0; output < task.outputs.size(); ++output) {
    const Result<bool> changed = ReplaceUnchanged(set.outputs(), output, before[output], *native);
    if (!changed) return Ending(InfrastructureFrom(changed.error()));
    has_sample = has_sample || *changed;
  }
  before.clear();
  if (!has_sample) return std::nullopt;
  return CaseJudge(task, judged, BoundsAround(task, *native, (*listed)->tf32))
      .AgainstTruth(set, truth);
}

}  // namespace warpsmith
