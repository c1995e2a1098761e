#include "evaluator/oracle/verify.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/model/tasks/other_sizes.h"
#include "common/suite/task_shapes.h"
#include "evaluator/judgement/evaluation.h"
#include "evaluator/judgement/nearby_case.h"
#include "evaluator/oracle/setup_run.h"

namespace warpsmith {
namespace {

bool NothingToWrite(const ResolvedPlan& plan) {
  for (const BufferSpec& buffer : plan.buffers)
    if (buffer.role == BufferRole::kOutput && ElementsOf(buffer) > 0) return false;
  return true;
}

// What a run may not have touched.
Ending CheckTraces(Bench& bench, BufferSet& set) {
  const auto written = set.InputWritten();
  if (!written) return InfrastructureFrom(written.error());
  if (*written) {
    bench.runner.Discard("it wrote to an input");
    return Violation{ViolationKind::kInputModified, "input " + **written + " was written to"};
  }
  const auto outside = set.WrittenOutside();
  if (!outside) return InfrastructureFrom(outside.error());
  if (*outside) {
    bench.runner.Discard("it wrote out of bounds");
    return Violation{ViolationKind::kOutOfBounds, **outside};
  }
  return std::nullopt;
}

// Both arguments hold one digest per output.
Ending CompareRuns(const Task& task, std::span<const uint64_t> one, std::span<const uint64_t> two) {
  for (size_t i = 0; i < task.outputs.size(); ++i)
    if (!task.outputs[i].order_free && one[i] != two[i])
      return Nondeterministic{task.outputs[i].name};
  return std::nullopt;
}

// What a candidate is verified on.
struct Ground {
  const Task& task;
  const Reference& reference;
  const Case& judged;
};

// The content of the two runs of a verification is one, and so is what is expected of them; their
// poison is not.
class Verification {
 public:
  Verification(Bench& bench, const Ground& ground, const ResolvedPlan& plan)
      : bench_(bench),
        ground_(ground),
        plan_(plan),
        first_(bench.device, ground.task, ground.judged, plan, 0),
        second_(bench.device, ground.task, ground.judged, plan, 1) {
    bench.trial = TrialOf(ground.task, ground.judged);
    // A stream of its own: the case alone draws the same as among others.
    bench.random = Random(bench.seed, CaseNumber(ground.judged.dims));
  }

  // `content`: the seed of a certain one.
  Ending RunTwice(const CaseBounds& bounds, std::optional<uint64_t> content = {});
  // All input patterns of a case share one fresh module, because loading costs more than a small
  // run.
  Ending RunArranged(const PatternCheck& check, std::optional<uint64_t> content);
  // The verification must have been constructed with the check's plan.
  Ending RunCalls(const CallCheck& check, const CaseBounds& bounds);

  double run_us() const { return run_us_; }  // of RunTwice, by the oracle's clock

 private:
  Ending Prepare(BufferSet& set, Placement placement, const Poisoning& poison,
                 const Pattern& pattern, const CaseBounds& bounds);
  Ending CheckSnapshots(const CallCheck& check) const;
  Ending Run(std::vector<uint32_t> sets, const CaseBounds& bounds, size_t calls = 1);
  Ending LoadAnew() {
    shared_.clear();
    return Load(bench_, plan_);
  }
  // The sets have the same inputs. With `digests`, it appends the digests of each set's outputs.
  // It then compares with fp64 at once, except in the screening of a large case.
  Ending Judge(std::span<BufferSet* const> sets, const CaseBounds& bounds,
               std::vector<std::vector<uint64_t>>* digests = nullptr);
  Ending JudgeOnce(const CaseBounds& bounds);

  Bench& bench_;
  const Ground ground_;
  const ResolvedPlan& plan_;
  BufferSet first_, second_;
  uint64_t seed_ = 0;
  double run_us_ = 0;
  bool loaded_for_patterns_ = false;
  std::set<uint32_t> shared_;  // The loaded module has these buffer sets.
};

Ending Verification::Prepare(BufferSet& set, Placement placement, const Poisoning& poison,
                             const Pattern& pattern, const CaseBounds& bounds) {
  const PartClock part(bench_.parts, "verify_fill_ms");
  if (!set.allocated())
    if (auto done = set.Allocate(placement); !done) return InfrastructureFrom(done.error());
  const auto lend = [&] {
    return shared_.insert(set.number()).second ? Lend(bench_, Stage::kVerify, set) : Ending();
  };
  if (auto done = set.FillWeights(seed_, poison, pattern); !done)
    return InfrastructureFrom(done.error());
  if (SetupSteps(plan_) > 0) {
    if (auto ending = lend()) return ending;
    const Duration limit = bench_.allowance.Limit(bounds.baseline_us, 1);
    if (auto ending = RunSetupSteps(bench_, set, {.limit = limit})) return ending;
    bench_.allowance.Took(bench_.runner.last_wait(), bounds.baseline_us, 1);
  }
  if (auto done = set.FillArguments(seed_, pattern); !done) return InfrastructureFrom(done.error());
  if (auto done = set.Remember(); !done) return InfrastructureFrom(done.error());
  return lend();
}

Ending Verification::CheckSnapshots(const CallCheck& check) const {
  if (check.snapshot_bytes == 0) return std::nullopt;
  const size_t first = plan_.buffers.size() - kSnapshots;
  const Result<bool> race =
      ChangesTwice(first_.BytesIn(first), first_.BytesIn(first + 1), first_.BytesIn(first + 2));
  if (!race) return InfrastructureFrom(race.error());
  if (!*race) return std::nullopt;
  return Rejected{"concurrent steps write the same elements without atomics: " +
                  check.missing_wait};
}

Ending Verification::Run(std::vector<uint32_t> sets, const CaseBounds& bounds, size_t calls) {
  if (auto done = bench_.device.Synchronize(); !done) return InfrastructureFrom(done.error());
  const PartClock part(bench_.parts, "verify_run_ms");
  const size_t runs = sets.size() * calls;
  const RunPlan run{.sets = std::move(sets),
                    .timed = false,
                    .dirty_shared = true,
                    .dirt = bench_.random.Bits(),
                    .part = PlanPart::kCall};
  const Duration limit = bench_.allowance.Limit(bounds.baseline_us, runs);
  auto answer = bench_.runner.Call(Stage::kVerify, run, {}, limit);
  const Duration wait = bench_.runner.last_wait();
  bench_.allowance.Took(wait, bounds.baseline_us, runs);
  auto* outcome = std::get_if<Outcome>(&answer);
  if (outcome == nullptr) {
    bench_.longest_verify_wait = std::max(bench_.longest_verify_wait, wait);
    return std::nullopt;
  }
  // Slow runs use up the allowance, until the limit is too short for one more of them.
  if (auto* timeout = std::get_if<Timeout>(outcome))
    timeout->slow = timeout->slow || bench_.longest_verify_wait >= limit * 3 / 4;
  return std::move(*outcome);
}

Ending Verification::Judge(std::span<BufferSet* const> sets, const CaseBounds& bounds,
                           std::vector<std::vector<uint64_t>>* digests) {
  const PartClock part(bench_.parts, "verify_check_ms");
  for (BufferSet* set : sets)
    if (auto ending = CheckTraces(bench_, *set)) return ending;
  // Only now: the truth never lies in memory while a candidate runs.
  const CaseJudge judge(ground_.task, ground_.judged, bounds);
  Truth truth = judge.TruthFor(ground_.reference, *sets[0], plan_.buffers);
  const bool native_first = bench_.screening && IsLargeCase(plan_.buffers, bench_.device.facts());
  if (digests != nullptr && !native_first)
    if (const auto exact = truth.Exact(); !exact) return InfrastructureFrom(exact.error());
  for (BufferSet* set : sets) {
    if (auto ending = judge.AgainstTruth(*set, truth, bench_.look)) return ending;
    if (digests == nullptr) continue;
    auto of_set = set->OutputDigests();
    if (!of_set) return InfrastructureFrom(of_set.error());
    digests->push_back(std::move(*of_set));
  }
  return std::nullopt;
}

Ending Verification::JudgeOnce(const CaseBounds& bounds) {
  BufferSet* const sets[] = {&first_};
  Ending ending = Judge(sets, bounds);
  if (!ending) ++bench_.verified;
  return ending;
}

Ending Verification::RunTwice(const CaseBounds& bounds, std::optional<uint64_t> content) {
  auto fitting = SetsThatFit(bench_, plan_, bounds.peaks);
  if (auto* outcome = std::get_if<Outcome>(&fitting)) return std::move(*outcome);
  if (auto ending = LoadAnew()) return ending;
  const StageClock clock(bench_.stages, Stage::kVerify);
  seed_ = content ? *content : bench_.random.Fork();
  bench_.trial->content = content.value_or(0);
  // One above and one below all that is expected: no value that was not written, and no way of
  // reading it, is right for both.
  const PoisonKind above = bench_.random.Chance(0.5) ? PoisonKind::kLarge : PoisonKind::kInfinite;
  const PoisonKind below =
      bench_.random.Chance(0.5) ? PoisonKind::kMinusLarge : PoisonKind::kMinusInfinite;
  const Poisoning first_poison{above, bench_.random.Bits()};
  const Poisoning second_poison{below, bench_.random.Bits()};
  if (auto ending = Prepare(first_, Placement::kEndsAtGuard, first_poison, {}, bounds))
    return ending;
  std::vector<std::vector<uint64_t>> digests;
  std::vector<BufferSet*> sets = {&first_};
  if (std::get<size_t>(fitting) > 1) {
    if (auto ending = Prepare(second_, Placement::kStartsAtGuard, second_poison, {}, bounds))
      return ending;
    sets.push_back(&second_);
  } else {
    // The two runs take turns in the memory of one set.
    if (auto ending = Run({0}, bounds)) return ending;
    if (auto ending = Judge(sets, bounds, &digests)) return ending;
    first_.Release();
    shared_.clear();
    if (auto ending = Prepare(first_, Placement::kStartsAtGuard, second_poison, {}, bounds))
      return ending;
  }
  std::vector<uint32_t> numbers;
  for (const BufferSet* set : sets) numbers.push_back(set->number());
  if (auto ending = Run(numbers, bounds)) return ending;
  run_us_ = std::chrono::duration<double, std::micro>(bench_.runner.last_wait()).count() /
            static_cast<double>(sets.size());
  if (auto ending = Judge(sets, bounds, &digests)) return ending;
  // Measuring the input patterns needs their memory.
  first_.Release();
  second_.Release();
  Ending differs = CompareRuns(ground_.task, digests[0], digests[1]);
  if (!differs) ++bench_.verified;
  return differs;
}

Ending Verification::RunArranged(const PatternCheck& check, std::optional<uint64_t> content) {
  bench_.trial->arrangement = ToString(check.pattern.how);
  bench_.trial->content = content.value_or(0);
  for (uint32_t run = 0; run < (content ? 1 : check.runs); ++run) {
    if (!std::exchange(loaded_for_patterns_, true))
      if (auto ending = LoadAnew()) return ending;
    const StageClock clock(bench_.stages, Stage::kVerify);
    seed_ = content ? *content : SeedOfRun(bench_.random.Fork(), run, check.runs);
    if (auto ending = Prepare(first_, Placement::kEndsAtGuard, DrawPoison(bench_.random),
                              check.pattern, check.bounds))
      return ending;
    if (auto ending = Run({0}, check.bounds)) return ending;
    if (auto ending = OnContent(JudgeOnce(check.bounds), check.pattern.how)) return ending;
  }
  return std::nullopt;
}

Ending Verification::RunCalls(const CallCheck& check, const CaseBounds& bounds) {
  if (auto ending = LoadAnew()) return ending;
  const StageClock clock(bench_.stages, Stage::kVerify);
  seed_ = bench_.random.Fork();
  if (auto ending = Prepare(first_, Placement::kEndsAtGuard, DrawPoison(bench_.random), {}, bounds))
    return ending;
  if (auto done = first_.DrawEarlierInputs(check.earlier_inputs, bench_.random.Fork()); !done)
    return InfrastructureFrom(done.error());
  if (auto ending = Run({0}, bounds, check.calls_run)) return ending;
  if (auto ending = JudgeOnce(bounds)) return ending;
  return CheckSnapshots(check);
}

// Returns whether a solution that runs directly has raised an exception on sizes that the importer
// or the oracle chose.
bool RefusesDirectly(const Bench& bench, const Outcome& outcome) {
  return bench.is_direct() && bench.known.task().problem &&
         std::holds_alternative<LaunchError>(outcome);
}

// Verifies the calls of a ModelNew that its last call, which is the case's plan, does not cover.
Ending VerifyCalls(Bench& bench, const Ground& ground, const CaseBounds& bounds,
                   const std::vector<CallCheck>& checks) {
  for (const CallCheck& check : checks) {
    if (!check.missing_wait.empty() || check.has_benchmark) continue;
    Ending ending = Verification(bench, ground, check.plan).RunCalls(check, bounds);
    if (!ending) continue;
    if (auto* wrong = std::get_if<WrongOutput>(&*ending); wrong != nullptr && check.call > 1) {
      std::string& pattern = wrong->report.pattern;
      pattern += (pattern.empty() ? "in call " : "; in call ") + std::to_string(check.call) +
                 " of forward, with new inputs";
      if (!check.hint.empty()) pattern += "; " + check.hint;
    }
    return ending;
  }
  return std::nullopt;
}

// Verifies a candidate's only call together with its autotuners' benchmarks. The call alone must
// have passed, because a failure is attributed to them.
Ending VerifyBenchmarks(Bench& bench, const Ground& ground, const CaseBounds& bounds,
                        const std::vector<CallCheck>& checks) {
  const auto check = std::ranges::find_if(checks, &CallCheck::has_benchmark);
  if (check == checks.end()) return std::nullopt;
  Ending ending = Verification(bench, ground, check->plan).RunCalls(*check, bounds);
  if (auto* wrong = ending ? std::get_if<WrongOutput>(&*ending) : nullptr)
    wrong->report.pattern +=
        std::string(wrong->report.pattern.empty() ? "" : "; ") +
        "in the first call, where Triton's autotuner runs the kernel repeatedly; pass "
        "reset_to_zero or restore_value to triton.autotune";
  return ending;
}

// Verifies other orders that the candidate's streams allow. The recorded order must have passed,
// because a failure is attributed to the order.
Ending VerifyOrders(Bench& bench, const Ground& ground, const CaseBounds& bounds,
                    const std::vector<CallCheck>& checks) {
  for (const CallCheck& check : checks) {
    if (check.missing_wait.empty()) continue;
    Ending ending = Verification(bench, ground, check.plan).RunCalls(check, bounds);
    if (!ending) continue;
    if (std::holds_alternative<WrongOutput>(*ending) ||
        std::holds_alternative<DeviceFault>(*ending) || std::holds_alternative<Violation>(*ending))
      return Rejected{"the result depends on the order of concurrent steps: " + check.missing_wait};
    return ending;
  }
  return std::nullopt;
}

}  // namespace

Ending VerifyCase(Bench& bench, size_t case_index, bool patterns, const Trial* only) {
  auto resolved = PlanFor(bench, case_index);
  if (auto* outcome = std::get_if<Outcome>(&resolved)) return std::move(*outcome);
  const ResolvedPlan& plan = std::get<ResolvedPlan>(resolved);
  if (NothingToWrite(plan)) return std::nullopt;
  const auto bounds = [&] {
    const PartClock part(bench.parts, "bounds_ms");
    return bench.known.Bounds(case_index);
  }();
  if (!bounds) return InfrastructureFrom(bounds.error());
  const Ground ground{bench.known.task(), bench.known.reference(), bench.case_at(case_index)};
  std::vector<CallCheck> other_plans;
  if (only == nullptr) {
    auto found = bench.plans.CallChecks(ground.task, ground.judged.dims);
    if (auto* outcome = std::get_if<Outcome>(&found)) return std::move(*outcome);
    other_plans = std::get<std::vector<CallCheck>>(std::move(found));
  }
  if (auto ending = VerifyCalls(bench, ground, **bounds, other_plans)) return ending;
  Verification verification(bench, ground, plan);
  std::optional<uint64_t> content;
  if (only != nullptr) content = only->content;
  if (only == nullptr || only->arrangement.empty()) {
    if (auto ending = verification.RunTwice(**bounds, content))
      return ground.judged.role == CaseRole::kEdge && RefusesDirectly(bench, *ending) &&
                     MayResize(ground.task, bench.device.facts().kind) &&
                     ground.judged.dims != ground.task.cuda_cases.front().dims
                 ? std::nullopt
                 : ending;
    if (only != nullptr) return std::nullopt;
    if (auto ending = VerifyBenchmarks(bench, ground, **bounds, other_plans)) return ending;
    if (auto ending = VerifyOrders(bench, ground, **bounds, other_plans)) return ending;
    bench.verified_us[case_index] = verification.run_us();
    if (!patterns) return std::nullopt;
  }
  const auto checks = [&] {
    const PartClock part(bench.parts, "bounds_ms");
    return bench.known.Patterns(case_index);
  }();
  if (!checks) return InfrastructureFrom(checks.error());
  for (const PatternCheck& check : *checks)
    if (only == nullptr || only->arrangement == ToString(check.pattern.how))
      if (auto ending = verification.RunArranged(check, content)) return ending;
  return std::nullopt;
}

Ending VerifyPlan(Bench& bench, const Case& judged, const ResolvedPlan& plan,
                  const CaseBounds& bounds) {
  if (auto sets = SetsThatFit(bench, plan, bounds.peaks); std::holds_alternative<Outcome>(sets))
    return std::get<Outcome>(std::move(sets));
  return Verification(bench, {bench.known.task(), bench.known.reference(), judged}, plan)
      .RunCalls({}, bounds);
}

Ending VerifyPatterns(Bench& bench, const Case& judged, const ResolvedPlan& plan,
                      std::span<const PatternCheck> checks) {
  Verification verification(bench, {bench.known.task(), bench.known.reference(), judged}, plan);
  for (const PatternCheck& check : checks)
    if (auto ending = verification.RunArranged(check, {})) return ending;
  return std::nullopt;
}

Ending VerifyUnlisted(Bench& bench) {
  const auto found = [&] {
    const PartClock part(bench.parts, "bounds_ms");
    return bench.known.Unlisted(SecretCaseOf(bench.seed), VariesScalars(bench.compiled.form));
  }();
  if (!found) return InfrastructureFrom(found.error());
  const UnlistedCase* unlisted = *found;
  if (unlisted == nullptr) return std::nullopt;
  auto resolved = PlanFor(bench, unlisted->task, unlisted->judged.dims);
  if (auto* outcome = std::get_if<Outcome>(&resolved)) {
    // A solution for a problem may assert what holds for all listed sizes. A Triton kernel
    // that takes a size as a constant asserts it by failing to compile.
    if (unlisted->task.problem && (std::holds_alternative<LaunchError>(*outcome) ||
                                   std::holds_alternative<CompileError>(*outcome)))
      return std::nullopt;
    return std::move(*outcome);
  }
  const ResolvedPlan& plan = std::get<ResolvedPlan>(resolved);
  if (NothingToWrite(plan)) return std::nullopt;
  Ending ending = Verification(bench, {unlisted->task, unlisted->reference, unlisted->judged}, plan)
                      .RunTwice(unlisted->bounds);
  return ending && RefusesDirectly(bench, *ending) ? std::nullopt : ending;
}

}  // namespace warpsmith
