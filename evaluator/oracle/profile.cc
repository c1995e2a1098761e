#include "evaluator/oracle/profile.h"

#include <algorithm>
#include <span>
#include <utility>

#include "evaluator/judgement/checked_profile.h"
#include "evaluator/judgement/step_groups.h"
#include "evaluator/oracle/case_work.h"
#include "evaluator/oracle/plan_variants.h"

namespace warpsmith {
namespace {

constexpr Duration kProfilerLoadLimit = std::chrono::seconds(10);
constexpr size_t kMaxTimedGroups = 48;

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
    if (bench.case_at(index).role == CaseRole::kHoldout && indices.size() > 1) continue;
    auto resolved = PlanFor(bench, index);
    auto* plan = std::get_if<ResolvedPlan>(&resolved);
    if (plan != nullptr && (!largest || BytesOfAll(*plan) > BytesOfAll(largest->plan)))
      largest = {index, std::move(*plan)};
  }
  return largest;
}

// The counters, or why there are none.
std::variant<Profiled, Outcome> Read(Bench& bench, const Chosen& chosen, const LoadModule& module) {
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

// Returns why some times are missing, or "".
std::string TimeGroups(Bench& bench, const Chosen& chosen, std::vector<StepGroup>& groups) {
  PlanVariants variants(bench, chosen.index, chosen.plan, Stage::kProfile);
  if (const Status prepared = variants.Prepare(); !prepared) return prepared.error().message;
  for (size_t i = 0; i < std::min(groups.size(), kMaxTimedGroups); ++i) {
    // The whole plan runs first, so that the group reads valid intermediate values.
    auto us = variants.Time(chosen.plan);
    if (us && groups.size() > 1) {
      ResolvedPlan alone = chosen.plan;
      for (BufferSpec& buffer : alone.buffers) buffer.zero = false;
      alone.launches.clear();
      for (size_t step = 0; step < chosen.plan.launches.size(); ++step)
        if (chosen.plan.launches[step].kind == StepKind::kUpload ||
            chosen.plan.launches[step].setup || std::ranges::binary_search(groups[i].steps, step))
          alone.launches.push_back(chosen.plan.launches[step]);
      us = variants.Time(alone);
    }
    if (!us) return groups[i].profile.name + " cannot be timed alone: " + Describe(us.error());
    groups[i].profile.us = *us;
  }
  return "";
}

// Runs the host device's counting executable. Returns why there are no counts, or "".
std::string CountWork(Bench& bench, const Chosen& chosen, std::vector<StepGroup>& groups) {
  LoadModule module = ModuleOf(bench, chosen.plan);
  module.binary = bench.compiled.counting_binary;
  const auto read = Read(bench, chosen, module);
  if (const auto* outcome = std::get_if<Outcome>(&read)) {
    bench.runner.Discard("counting a kernel's work failed");
    return "counting failed: " + Describe(*outcome);
  }
  const auto& counted = std::get<Profiled>(read);
  AddCountedWork(counted.work, groups);
  return CheckedProfile({}, {}, counted, 0).unavailable;
}

// Reads a GPU's counters in a runner of their own.
Profile ReadCounters(Bench& bench, const Chosen& chosen) {
  if (bench.runner.library())
    return {.unavailable = "counters are read only for plans without library steps"};
  if (auto trouble = bench.runner.AskForProfiler()) return {.unavailable = Describe(*trouble)};
  const auto read = Read(bench, chosen, ModuleOf(bench, chosen.plan));
  bench.runner.Discard("it has read counters");
  if (const auto* outcome = std::get_if<Outcome>(&read))
    return {.unavailable = "no counters were read: " + Describe(*outcome)};
  const auto& counted = std::get<Profiled>(read);
  if (!counted.work.empty())
    return {.unavailable =
                "the host device counts work only in CUDA C++, and only with the g++ that built "
                "Warpsmith"};
  const CompiledCandidate& code = bench.plans.CodeOf(chosen.plan);
  std::vector<std::string> kernels;
  for (const ResolvedLaunch& launch : chosen.plan.launches)
    if (IsKernelLaunch(launch))
      kernels.push_back(code.kernels.at(static_cast<size_t>(launch.kernel)).name);
  Profile profile =
      CheckedProfile({}, kernels, counted,
                     std::chrono::duration<double, std::micro>(bench.runner.last_wait()).count());
  // The launches of the setup steps come first, and are not timed.
  const auto setup = std::span(chosen.plan.launches).first(SetupSteps(chosen.plan));
  const auto untimed = std::ranges::count_if(setup, IsKernelLaunch);
  profile.kernels.erase(profile.kernels.begin(),
                        profile.kernels.begin() + std::min(untimed, std::ssize(profile.kernels)));
  return profile;
}

}  // namespace

Profile ProfileCandidate(Bench& bench, const EvaluationSteps& steps) {
  const StageClock clock(bench.stages, Stage::kProfile);
  const auto chosen = LargestCase(bench, steps.timed.empty() ? steps.verify : steps.timed);
  if (!chosen) return {.unavailable = "the task has no case to profile"};
  std::vector<StepGroup> groups =
      GroupSteps(chosen->plan, bench.plans.CodeOf(chosen->plan), kMaxTimedGroups);
  const std::string untimed = TimeGroups(bench, *chosen, groups);
  const DevicePeaks peaks = bench.device.Peaks();
  Profile profile = bench.compiled.counting_binary.empty()
                        ? ReadCounters(bench, *chosen)
                        : Profile{.unavailable = CountWork(bench, *chosen, groups)};
  if (!untimed.empty()) profile.unavailable += (profile.unavailable.empty() ? "" : "; ") + untimed;
  profile.profiled_case = bench.case_at(chosen->index);
  profile.peak_bytes_per_s = peaks.bytes_per_s;
  profile.peak_flops_per_s = peaks.flops_per_s;
  for (StepGroup& group : groups) profile.steps.push_back(std::move(group.profile));
  // A plan's only step does all the arithmetic that the task states.
  if (profile.steps.size() == 1 && profile.steps[0].flops == 0)
    if (const auto work = WorkOf(bench.known.task(), profile.profiled_case, chosen->plan))
      profile.steps[0].flops = work->flops;
  return profile;
}

}  // namespace warpsmith
