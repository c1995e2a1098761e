#include "evaluator/oracle/profile.h"

#include <algorithm>
#include <utility>

#include "evaluator/judgement/checked_profile.h"

namespace warpsmith {
namespace {

constexpr Duration kProfilerLoadLimit = std::chrono::seconds(10);

uint64_t BytesOfAll(const ResolvedPlan& plan) {
  uint64_t bytes = 0;
  for (const BufferSpec& buffer : plan.buffers) bytes += BytesOf(buffer);
  return bytes;
}

struct Chosen {
  size_t index = 0;
  ResolvedPlan plan;
};
std::optional<Chosen> LargestCase(Bench& bench, const std::vector<size_t>& indices) {
  std::optional<Chosen> largest;
  for (const size_t index : indices) {
    auto resolved = PlanFor(bench, index);
    auto* plan = std::get_if<ResolvedPlan>(&resolved);
    if (plan != nullptr && (!largest || BytesOfAll(*plan) > BytesOfAll(largest->plan)))
      largest = {index, std::move(*plan)};
  }
  return largest;
}

// The counters, or why there are none.
std::variant<Profiled, Outcome> Read(Bench& bench, const Chosen& chosen) {
  const LoadModule module = ModuleOf(bench, chosen.plan);
  auto loaded = bench.runner.Call(Stage::kProfile, module, {}, kProfilerLoadLimit);
  if (auto* outcome = std::get_if<Outcome>(&loaded)) return std::move(*outcome);
  BufferSet set(bench.device, bench.known.task(), bench.case_at(chosen.index), chosen.plan, 0);
  if (auto done = set.Allocate(Placement::kAligned256); !done)
    return Outcome(InfrastructureFrom(done.error()));
  if (auto done = set.Fill(bench.random.Fork(), DrawPoison(bench.random)); !done)
    return Outcome(InfrastructureFrom(done.error()));
  if (auto done = bench.device.Synchronize(); !done)
    return Outcome(InfrastructureFrom(done.error()));
  if (auto ending = Lend(bench, Stage::kProfile, set)) return std::move(*ending);
  return bench.runner.Profile(set.number());
}

}  // namespace

Profile ProfileCandidate(Bench& bench, const EvaluationSteps& steps) {
  const StageClock clock(bench.stages, Stage::kProfile);
  const auto chosen = LargestCase(bench, steps.timed.empty() ? steps.verify : steps.timed);
  if (!chosen) return {.unavailable = "the task has no case to profile"};
  const Case& profiled = bench.case_at(chosen->index);
  if (bench.runner.library())
    return {
        .profiled_case = profiled,
        .unavailable = "counters are read for plans of kernels alone; this one has library steps"};
  if (auto trouble = bench.runner.AskForProfiler())
    return {.profiled_case = profiled, .unavailable = Describe(*trouble)};
  const auto read = Read(bench, *chosen);
  bench.runner.Discard("it has read counters");
  if (const auto* outcome = std::get_if<Outcome>(&read))
    return {.profiled_case = profiled,
            .unavailable = "no counters were read: " + Describe(*outcome)};
  const CompiledCandidate& code = bench.plans.CodeOf(chosen->plan);
  std::vector<std::string> kernels;
  for (const ResolvedLaunch& launch : chosen->plan.launches)
    if (IsKernelLaunch(launch))
      kernels.push_back(code.kernels.at(static_cast<size_t>(launch.kernel)).name);
  return CheckedProfile(
      profiled, kernels, std::get<Profiled>(read),
      std::chrono::duration<double, std::micro>(bench.runner.last_wait()).count());
}

}  // namespace warpsmith
