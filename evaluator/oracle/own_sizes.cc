#include "evaluator/oracle/own_sizes.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/model/outcomes/profile_text.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/other_sizes.h"
#include "evaluator/judgement/thin_cases.h"
#include "evaluator/oracle/last_block.h"
#include "evaluator/oracle/verify.h"

namespace warpsmith {
namespace {

constexpr double kManyThreads = 0x1p23;
constexpr uint32_t kMostConfigs = 32;
constexpr int kMostOtherWorkloads = 4;
// Rounding up to whole tiles can keep a shorter axis of a grid as it is, when the sizes shrink.
constexpr uint32_t kLeastCap = 16;
constexpr uint32_t kLongestGridColumn = 65535;  // CUDA's limit for y and z is the usual cap.
// A block without a loop usually covers at most the first number of elements, and never the second.
constexpr double kUsualTile = 0x1p12, kBeyondAnyTile = 0x1p15;

using Grid = std::array<uint32_t, 3>;
using GridsByKernel = std::map<std::string, Grid>;

// An autotuned kernel's name ends with its configuration, which a case may choose.
std::string KernelNameOf(const CompiledCandidate& code, const ResolvedLaunch& step) {
  const KernelInfo& kernel = code.kernels[static_cast<size_t>(step.kernel)];
  return kernel.triton ? kernel.name.substr(0, kernel.name.find('[')) : kernel.name;
}

// Returns the longest extent of each axis over a kernel's launches.
GridsByKernel GridsOf(const CasePlans& plans, const ResolvedPlan& plan) {
  GridsByKernel grids;
  for (const ResolvedLaunch& step : plan.launches) {
    if (!IsKernelLaunch(step)) continue;
    Grid& grid = grids[KernelNameOf(plans.CodeOf(plan), step)];
    for (size_t axis = 0; axis < grid.size(); ++axis)
      grid[axis] = std::max(grid[axis], step.grid[axis]);
  }
  return grids;
}

double BlocksOf(const Grid& grid) { return static_cast<double>(grid[0]) * grid[1] * grid[2]; }

bool HasManyThreads(const ResolvedLaunch& step) {
  return IsKernelLaunch(step) && BlocksOf(step.grid) * BlocksOf(step.block) > kManyThreads;
}

bool SolvesProblemOnHost(const Bench& bench) {
  const Task& task = bench.known.task();
  return bench.device.facts().kind == DeviceKind::kHost &&
         bench.compiled.form != CandidateForm::kPlan && task.problem && !task.cuda_cases.empty();
}

bool IsTooSlow(const Outcome& outcome) {
  const auto* timeout = std::get_if<Timeout>(&outcome);
  return timeout != nullptr && timeout->slow;
}

// The result of one case. `kUntold` covers a limit, and sizes that the reference or the solution
// refuses.
struct SizeCheck {
  enum State : uint8_t { kPassed, kFailed, kUntold };
  State state = kUntold;
  Ending failure = {};
  std::optional<Trial> trial = {};
  bool is_sample = false;

  // The machine has failed, so no other case can help.
  [[nodiscard]] bool is_fatal() const { return state == kFailed && IsInfrastructure(*failure); }
};

// One axis of a kernel's grid that does not shrink with the problem.
struct CappedAxis {
  std::string kernel;
  size_t axis = 0;
};

class OwnSizeVerifier {
 public:
  OwnSizeVerifier(Bench& bench, CasePlans& own_plans)
      : bench_(bench), task_(bench.known.task()), own_plans_(own_plans) {}

  Ending Run(const EvaluationSteps& steps) {
    for (const size_t index : steps.verify) passed_.push_back(bench_.case_at(index).dims);
    if (Ending ending = VerifySmallWorkloads(); ending || !NeedsOwnSizes(bench_)) return ending;
    for (const DimNames& group : UncheckedAxes(task_))
      if (Ending ending = VerifyAxes(group)) return ending;
    return bench_.is_direct() ? std::nullopt : VerifyLaunches();
  }

  // Compares two thin cases that differ only in one group of dims, which has its size from `failed`
  // in one case and its own size in the other.
  std::optional<Dims> NeededSizes(const Dims& failed) {
    for (const DimNames& group : UncheckedAxes(task_)) {
      const Dims whole = ReducedSizes(task_, {OwnSizesOf(task_, group), kThinCase});
      Dims control = whole;
      for (const std::string& name : group) control[name] = failed.at(name);
      if (LoadOf(task_, whole).Fits(kAlignedCase) &&
          Verify(control, kAllBlocks).state == SizeCheck::kFailed &&
          Verify(whole, kAllBlocks).state == SizeCheck::kPassed)
        return OwnSizesOf(task_, group);
    }
    return std::nullopt;
  }

 private:
  enum Coverage : uint8_t { kAnyBlocks, kAllBlocks };

  // A failure in a thin case may come from its short axes. It counts only if it recurs with each
  // of the sizes that are more like the problem's own.
  Ending VerifyAxes(const DimNames& group) {
    const Dims thinnest = ReducedSizes(task_, {OwnSizesOf(task_, group), kThinCase});
    const SizeCheck first = Verify(thinnest, kAnyBlocks);
    if (first.is_fatal()) return first.failure;
    if (first.state == SizeCheck::kPassed) return VerifyLongPatterns(thinnest);
    const auto train = std::ranges::find(task_.host_cases, CaseRole::kTrain, &Case::role);
    for (const std::string& name : group) {
      const Dims whole = OwnSizesOf(task_, {name});
      Dims stretched = train->dims;
      stretched[name] = whole.at(name);
      const Dims aligned = ReducedSizes(task_, {whole, kAlignedCase});
      // The last block alone must not overrule a failure of the whole grid.
      const Coverage coverage = first.state == SizeCheck::kFailed ? kAllBlocks : kAnyBlocks;
      SizeCheck check = aligned == thinnest ? first : Verify(aligned, coverage);
      if (check.state != SizeCheck::kPassed && !check.is_fatal() && aligned != OwnSizes(task_) &&
          stretched != aligned && LoadOf(task_, stretched).Fits(kLargestFullRun))
        if (SizeCheck other = Verify(stretched, kAllBlocks);
            other.state == SizeCheck::kPassed || other.is_fatal())
          check = std::move(other);
      if (Ending ending = EndingOf(std::move(check), "the problem's " + SizesText(whole)))
        return ending;
    }
    return std::nullopt;
  }

  // A data set's other workloads may have their own tolerances. They are in descending order of
  // size.
  Ending VerifySmallWorkloads() {
    int left = kMostOtherWorkloads;
    for (const Case& workload : std::views::reverse(task_.cuda_cases)) {
      if (workload.dims == OwnSizes(task_) || std::ranges::count(passed_, workload.dims) > 0 ||
          !LoadOf(task_, workload.dims).Fits(kThinCase) || left-- <= 0)
        continue;
      if (Ending ending = EndingOf(Verify(workload.dims, kAnyBlocks),
                                   "the problem's " + SizesText(workload.dims)))
        return ending;
    }
    return std::nullopt;
  }

  // A maximum, a ranking or a scan can go wrong only across tiles, and only for some orders. A
  // product would scramble those orders. An output of zeros needs wider inputs to show anything.
  [[nodiscard]] std::vector<int> PatternsForLongAxes(const Dims& dims,
                                                     const CaseBounds& bounds) const {
    using enum Arrangement;
    const ReferenceOperators& operators = bench_.known.reference().operators();
    const CaseLoad load = LoadOf(task_, dims);
    std::vector<int> wanted;
    if ((operators.ranks_or_scans || operators.has_softmax) && !operators.elementwise &&
        load.operations <= load.elements)
      for (const Arrangement how : {kOutliers, kSorted, kStrided, kOtherAxis})
        wanted.push_back(static_cast<int>(how));
    if (std::ranges::count(bounds.expected_rms, 0.0) > 0) wanted.push_back(static_cast<int>(kWide));
    return wanted;
  }

  // The case must have passed on the task's own distribution.
  Ending VerifyLongPatterns(const Dims& dims) {
    if (!LoadOf(task_, dims).Fits(kAlignedCase) || std::ranges::count(passed_, dims) == 0)
      return std::nullopt;
    const auto bounds = bench_.known.BoundsAt(dims);
    const auto resolved = own_plans_.For(task_, dims);
    const auto* plan = std::get_if<ResolvedPlan>(&resolved);
    if (!bounds || *bounds == nullptr || plan == nullptr) return std::nullopt;
    const auto checks =
        bench_.known.PatternsAt(dims, **bounds, PatternsForLongAxes(dims, **bounds));
    if (!checks) return InfrastructureFrom(checks.error());
    const Case judged{CaseRole::kEdge, dims};
    for (PatternCheck check : *checks) {
      check.bounds.baseline_us = (*bounds)->baseline_us;
      Bench own = BenchForOwnPlans();
      SizeCheck result = CheckOf(VerifyPatterns(own, judged, *plan, {&check, 1}), judged);
      if (result.state == SizeCheck::kPassed) continue;
      result.trial = own.trial;
      return EndingOf(std::move(result), "the input patterns at " + SizesText(dims));
    }
    return std::nullopt;
  }

  Ending EndingOf(SizeCheck check, const std::string& subject) {
    bench_.trial = std::move(check.trial);
    if (check.state != SizeCheck::kUntold) return std::move(check.failure);
    bench_.trial.reset();
    return UnsupportedOnHost(
        "the check of " + subject + ". The solution has passed at smaller sizes" +
        (check.failure ? ", and larger ones end with " + Describe(*check.failure) : ""));
  }

  // Verifies the case in full or by its last block, with each autotuning configuration.
  SizeCheck Verify(const Dims& dims, Coverage coverage) {
    const Case judged{CaseRole::kEdge, dims};
    if (!LoadOf(task_, dims).Fits(kLargestSample)) return {};
    SizeCheck check = VerifyAsTuned(judged, coverage);
    if (check.state != SizeCheck::kPassed) return check;
    std::optional<SizeCheck> failed;
    for (uint32_t first = 0; first < kMostConfigs && !failed;)
      failed = VerifyRecordedConfigs(judged, coverage, first);
    own_plans_.SetFirstConfig(0);
    if (failed) return std::move(*failed);
    (check.is_sample ? sampled_ : passed_).push_back(dims);
    return check;
  }

  // Returns the failure of a configuration in the recording that starts at index `first`, and
  // advances that index to the next recording's.
  std::optional<SizeCheck> VerifyRecordedConfigs(const Case& judged, Coverage coverage,
                                                 uint32_t& first) {
    const uint32_t begin = std::exchange(first, kMostConfigs);
    own_plans_.SetFirstConfig(begin);
    const std::vector<Tuning> tunings = own_plans_.TuningsOf(task_, judged.dims);
    const TunedConfigs base = FirstConfigs(tunings);
    for (size_t kernel = 0; kernel < tunings.size(); ++kernel) {
      const Tuning& tuning = tunings[kernel];
      if (tuning.next < tuning.total) first = std::min(first, std::max(tuning.next, begin + 1));
      TunedConfigs tried = base;
      for (tried[kernel] = 0; tried[kernel] < tuning.configs.size(); ++tried[kernel]) {
        const std::string& name = tuning.configs[tried[kernel]];
        if (name.empty() || (begin == 0 && tried == base)) continue;
        own_plans_.Select(task_, judged.dims, tried);
        SizeCheck check = VerifyAsTuned(judged, coverage);
        own_plans_.Select(task_, judged.dims, base);
        if (check.state != SizeCheck::kFailed) continue;
        check.trial->config = TunedKernelName(tuning.kernel, name);
        return check;
      }
    }
    return std::nullopt;
  }

  SizeCheck VerifyAsTuned(const Case& judged, Coverage coverage) {
    auto resolved = own_plans_.For(task_, judged.dims);
    if (auto* outcome = std::get_if<Outcome>(&resolved)) return {.failure = std::move(*outcome)};
    const ResolvedPlan& plan = std::get<ResolvedPlan>(resolved);
    const CaseLoad load = LoadOf(task_, judged.dims);
    const bool is_heavy = !load.Fits(kAlignedCase) ||
                          (!plan.launches.empty() && HasManyThreads(plan.launches.back()));
    SizeCheck check;
    if (is_heavy && coverage == kAnyBlocks) check = VerifySample(judged, plan);
    if (check.state == SizeCheck::kUntold && load.Fits(kLargestFullRun))
      check = VerifyInFull(judged, plan);
    if (check.failure && IsTooSlow(*check.failure) && !is_heavy && coverage == kAnyBlocks)
      check = VerifySample(judged, plan);
    return check;
  }

  SizeCheck VerifyInFull(const Case& judged, const ResolvedPlan& plan) {
    const auto bounds = bench_.known.BoundsAt(judged.dims);
    if (!bounds) return CheckOf(InfrastructureFrom(bounds.error()), judged);
    if (*bounds == nullptr) return {};
    // Threads cost time even if they have little work, and no smaller case can replace this one.
    constexpr double kLongRunBaselineUs = 1e6;
    CaseBounds limits = **bounds;
    if (std::ranges::any_of(plan.launches, HasManyThreads))
      limits.baseline_us = std::max(limits.baseline_us, kLongRunBaselineUs);
    Bench own = BenchForOwnPlans();
    return CheckOf(VerifyPlan(own, judged, plan, limits), judged);
  }

  SizeCheck VerifySample(const Case& judged, const ResolvedPlan& plan) {
    Bench own = BenchForOwnPlans();
    std::optional<Ending> ending = VerifyLastBlock(own, judged, plan);
    SizeCheck check = ending ? CheckOf(std::move(*ending), judged) : SizeCheck{};
    check.is_sample = true;
    return check;
  }

  // Each case gets the whole time allowance, because a slow one says nothing about the next.
  [[nodiscard]] Bench BenchForOwnPlans() const {
    return {.device = bench_.device,
            .runner = bench_.runner,
            .baselines = bench_.baselines,
            .known = bench_.known,
            .compiled = bench_.compiled,
            .plans = own_plans_,
            .seed = bench_.seed,
            .random = Random(bench_.seed),
            .stages = bench_.stages,
            .parts = bench_.parts,
            .failed_before = bench_.failed_before,
            .look = bench_.look,
            .allowance = VerifyAllowance(DeviceKind::kHost),
            .screening = bench_.screening};
  }

  [[nodiscard]] SizeCheck CheckOf(Ending ending, const Case& judged) const {
    if (!ending) return {SizeCheck::kPassed};
    const bool is_untold =
        MeetsALimit(*ending) || IsTooSlow(*ending) ||
        std::holds_alternative<ResourceError>(*ending) ||
        HasKind(*ending, InfrastructureKind::kOutOfMemory) ||
        HasKind(*ending, InfrastructureKind::kBadTask) ||
        (std::holds_alternative<LaunchError>(*ending) && judged.dims != OwnSizes(task_));
    return {is_untold ? SizeCheck::kUntold : SizeCheck::kFailed, std::move(ending),
            TrialOf(task_, judged)};
  }

  [[nodiscard]] std::optional<GridsByKernel> GridsAt(const Dims& dims) const {
    const auto resolved = own_plans_.For(task_, dims);
    const auto* plan = std::get_if<ResolvedPlan>(&resolved);
    return plan != nullptr ? std::optional(GridsOf(own_plans_, *plan)) : std::nullopt;
  }

  // Thin cases miss what depends on the product of several axes.
  Ending VerifyLaunches() {
    auto resolved = own_plans_.For(task_, OwnSizes(task_));
    if (auto* outcome = std::get_if<Outcome>(&resolved)) {
      if (std::string* message = MessageOf(*outcome))
        *message += "; at the problem's own sizes " + SizesText(OwnSizes(task_));
      bench_.trial.reset();
      return std::move(*outcome);
    }
    if (std::ranges::count(passed_, OwnSizes(task_)) > 0) return std::nullopt;
    const GridsByKernel own = GridsOf(own_plans_, std::get<ResolvedPlan>(resolved));
    const std::vector<CappedAxis> capped_axes = CappedAxes(own);
    for (const auto& [kernel, grid] : own) {
      const bool is_capped = std::ranges::count(capped_axes, kernel, &CappedAxis::kernel) > 0;
      if (Ending ending = VerifyKernel(kernel, grid, is_capped)) return ending;
    }
    for (const CappedAxis& capped : capped_axes)
      if (!LoopsOverItsGrid(capped))
        if (Ending ending = VerifyBeyondCap(capped, own.at(capped.kernel))) return ending;
    return std::nullopt;
  }

  // Returns the elements of the largest tensor per block of the kernel, or 0 if it is not launched.
  [[nodiscard]] double ElementsPerBlock(const std::string& kernel, const Dims& dims) const {
    const double blocks = BlocksOf(GridsAt(dims).value_or(GridsByKernel())[kernel]);
    return blocks > 0 ? LoadOf(task_, dims).elements / blocks : 0;
  }

  // A kernel must have run, and with about as much work per block as at the own sizes. A block that
  // covers several axes, such as an image, may lack a loop that no thin case needs. A capped grid
  // has its own checks of that loop.
  Ending VerifyKernel(const std::string& kernel, const Grid& own, bool is_capped) {
    const double wanted =
        std::min(kBeyondAnyTile, LoadOf(task_, OwnSizes(task_)).elements / BlocksOf(own)) * 2 / 3;
    const auto has_the_work = [&](const Dims& dims) {
      const double elements = ElementsPerBlock(kernel, dims);
      return is_capped ? elements > 0 : elements >= wanted;
    };
    if (std::any_of(passed_.rbegin(), passed_.rend(), has_the_work) ||
        std::ranges::any_of(sampled_, has_the_work))
      return std::nullopt;
    const std::vector<Dims> growing = GrowingSizes(task_);
    const auto found = std::ranges::partition_point(growing, std::not_fn(has_the_work));
    return EndingOf(Verify(found == growing.end() ? OwnSizes(task_) : *found, kAnyBlocks),
                    "the kernel " + kernel + " as the problem's sizes launch it");
  }

  [[nodiscard]] std::vector<CappedAxis> CappedAxes(const GridsByKernel& own) const {
    GridsByKernel smaller = GridsAt(SlightlySmallerSizes(task_)).value_or(GridsByKernel());
    std::vector<CappedAxis> capped;
    for (const auto& [kernel, grid] : own)
      for (size_t axis = 0; axis < grid.size(); ++axis)
        if (grid[axis] == kLongestGridColumn ||
            (grid[axis] >= kLeastCap && smaller[kernel][axis] == grid[axis]))
          capped.push_back({kernel, axis});
    return capped;
  }

  // Returns whether a case that has passed also passes with far fewer blocks along the axis. That
  // is how a grid-stride loop behaves, and it costs much less than a case beyond the cap.
  bool LoopsOverItsGrid(const CappedAxis& capped) {
    constexpr uint32_t kFewBlocks = 2;
    for (const Dims& dims : passed_) {
      auto resolved = own_plans_.For(task_, dims);
      auto* plan = std::get_if<ResolvedPlan>(&resolved);
      if (plan == nullptr) continue;
      bool has_shrunk = false;
      for (ResolvedLaunch& step : plan->launches)
        if (IsKernelLaunch(step) && step.grid[capped.axis] >= kLeastCap &&
            KernelNameOf(own_plans_.CodeOf(*plan), step) == capped.kernel) {
          step.grid[capped.axis] = kFewBlocks;
          has_shrunk = true;
        }
      // A constant grid may exceed the work of a small case so far that two blocks still cover it.
      if (has_shrunk && LoadOf(task_, dims).elements >= kThinCase.elements / 4)
        return VerifyInFull({CaseRole::kEdge, dims}, *plan).state == SizeCheck::kPassed;
    }
    return false;
  }

  Ending VerifyBeyondCap(const CappedAxis& capped, const Grid& own) {
    const auto reaches_cap = [&](const Dims& dims) {
      return GridsAt(dims).value_or(GridsByKernel())[capped.kernel][capped.axis] ==
             own[capped.axis];
    };
    // A grid that never changes does not show how much work one pass of it covers.
    double least_elements = 0;
    if (GridsAt(passed_.front()).value_or(GridsByKernel())[capped.kernel] == own)
      least_elements =
          std::min(kUsualTile * BlocksOf(own), LoadOf(task_, OwnSizes(task_)).elements);
    const std::vector<Dims> growing = GrowingSizes(task_);
    const auto reaching = std::ranges::partition_point(growing, [&](const Dims& dims) {
      return LoadOf(task_, dims).elements < least_elements || !reaches_cap(dims);
    });
    SizeCheck check;
    if (reaching != growing.end()) {
      const bool has_larger = std::next(reaching) != growing.end();
      check = Verify(has_larger ? *std::next(reaching) : *reaching, kAllBlocks);
      // The case may need exactly as many blocks as the cap allows.
      if (check.state == SizeCheck::kPassed && !has_larger && *reaching != OwnSizes(task_) &&
          !LoopsOverItsGrid(capped))
        check = {};
    }
    return EndingOf(std::move(check), "the kernel " + capped.kernel + ", whose grid stays at " +
                                          std::to_string(own[capped.axis]) +
                                          " blocks for larger sizes");
  }

  Bench& bench_;
  const Task& task_;
  CasePlans& own_plans_;
  std::vector<Dims> passed_, sampled_;  // These have passed in full, and by their last block.
};

bool CallsDiffer(Bench& bench, const Dims& dims) {
  const auto found = bench.plans.CallChecks(bench.known.task(), dims);
  const auto* checks = std::get_if<std::vector<CallCheck>>(&found);
  return checks != nullptr && std::ranges::any_of(*checks, [](const CallCheck& check) {
           return check.call > check.calls_run && check.missing_wait.empty();
         });
}

}  // namespace

bool NeedsOwnSizes(const Bench& bench) {
  return SolvesProblemOnHost(bench) && HasOtherSizes(bench.known.task(), DeviceKind::kHost);
}

std::optional<Dims> SizesThatItNeeds(Bench& bench, CasePlans& own_plans, const Dims& failed) {
  // Other cases record fewer calls, so they would also pass if only a later call is wrong.
  if (CallsDiffer(bench, failed)) return std::nullopt;
  const PartClock part(bench.parts, "own_sizes_ms");
  return OwnSizeVerifier(bench, own_plans).NeededSizes(failed);
}

Ending VerifyOwnSizes(Bench& bench, const EvaluationSteps& steps, CasePlans& own_plans) {
  if (!SolvesProblemOnHost(bench)) return std::nullopt;
  const PartClock part(bench.parts, "own_sizes_ms");
  return OwnSizeVerifier(bench, own_plans).Run(steps);
}

}  // namespace warpsmith
