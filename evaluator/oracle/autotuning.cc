#include "evaluator/oracle/autotuning.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "evaluator/oracle/plan_variants.h"

namespace warpsmith {
namespace {

// Each timeout costs the run's limit and a new runner, so an evaluation tolerates few.
constexpr int kToleratedTimeouts = 2;

class Autotuner {
 public:
  Autotuner(Bench& bench, Stage stage, std::vector<TunedKernel>& tuned)
      : bench_(bench), stage_(stage), tuned_(tuned) {}

  Ending TuneCase(size_t index) {
    const Task& task = bench_.known.task();
    const Case& timed = bench_.case_at(index);
    const std::vector<Tuning> tunings = bench_.plans.TuningsOf(task, timed.dims);
    if (tunings.empty()) return std::nullopt;
    const StageClock clock(bench_.stages, stage_);
    bench_.trial = TrialOf(task, timed);
    TunedConfigs configs = FirstConfigs(tunings);
    for (size_t i = 0; i < tunings.size(); ++i) {
      const std::vector<std::string>& names = tunings[i].configs;
      const auto usable = std::ranges::count_if(names, [](auto& name) { return !name.empty(); });
      if (usable > 1)
        if (auto ending = PickFastest(index, names, i, configs)) return ending;
      tuned_.push_back({.tuned_case = timed,
                        .kernel = tunings[i].kernel,
                        .config = names[configs[i]],
                        .compared = static_cast<uint32_t>(usable)});
    }
    bench_.plans.Select(task, timed.dims, configs);
    bench_.plans.Prefer(tunings, configs);
    return std::nullopt;
  }

  // Lists the configurations of a case that is not timed, unless all of them are listed already.
  void ListUntimedCase(size_t index) {
    const Case& untimed = bench_.case_at(index);
    const std::vector<Tuning> tunings = bench_.plans.TuningsOf(bench_.known.task(), untimed.dims);
    const TunedConfigs configs = bench_.plans.PreferredConfigs(tunings);
    std::vector<TunedKernel> used;
    used.reserve(tunings.size());
    for (size_t i = 0; i < tunings.size(); ++i)
      used.push_back({.tuned_case = untimed,
                      .kernel = tunings[i].kernel,
                      .config = tunings[i].configs[configs[i]],
                      .compared = 1});
    const auto is_listed = [&](const TunedKernel& one) {
      return std::ranges::any_of(tuned_, [&](const TunedKernel& listed) {
        return listed.kernel == one.kernel && listed.config == one.config;
      });
    };
    if (!std::ranges::all_of(used, is_listed))
      tuned_.insert(tuned_.end(), used.begin(), used.end());
  }

 private:
  Ending PickFastest(size_t index, const std::vector<std::string>& names, size_t tuning,
                     TunedConfigs& configs) {
    double least_us = INFINITY;
    TunedConfigs tried = configs;
    for (tried[tuning] = 0; tried[tuning] < names.size(); ++tried[tuning]) {
      if (names[tried[tuning]].empty()) continue;
      const auto us = TimeConfigs(index, tried);
      if (!us && !MayPassOver(us.error())) return us.error();
      if (us && *us < least_us) {
        least_us = *us;
        configs = tried;
      }
    }
    return std::nullopt;
  }

  bool MayPassOver(const Outcome& failure) {
    return std::holds_alternative<ResourceError>(failure) ||
           (std::holds_alternative<Timeout>(failure) && ++timeouts_ <= kToleratedTimeouts);
  }

  tl::expected<double, Outcome> TimeConfigs(size_t index, const TunedConfigs& configs) {
    bench_.plans.Select(bench_.known.task(), bench_.case_at(index).dims, configs);
    auto resolved = PlanFor(bench_, index);
    if (auto* outcome = std::get_if<Outcome>(&resolved)) return tl::unexpected(std::move(*outcome));
    const ResolvedPlan& plan = std::get<ResolvedPlan>(resolved);
    PlanVariants variants(bench_, index, plan, stage_);
    if (const Status prepared = variants.Prepare(); !prepared)
      return tl::unexpected(InfrastructureFrom(prepared.error()));
    return variants.Time(plan);
  }

  Bench& bench_;
  Stage stage_;
  std::vector<TunedKernel>& tuned_;
  int timeouts_ = 0;
};

}  // namespace

Ending Autotune(Bench& bench, const EvaluationSteps& steps, std::vector<TunedKernel>& tuned) {
  Autotuner tuner(bench, steps.timing, tuned);
  for (const size_t index : steps.timed)
    if (auto ending = tuner.TuneCase(index)) return ending;
  for (const size_t index : steps.verify)
    if (std::ranges::count(steps.timed, index) == 0) tuner.ListUntimedCase(index);
  return std::nullopt;
}

}  // namespace warpsmith
