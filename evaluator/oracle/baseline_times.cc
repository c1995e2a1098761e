#include "evaluator/oracle/baseline_times.h"

#include <utility>
#include <vector>

#include "common/model/outcomes/profile_text.h"
#include "common/suite/task_shapes.h"
#include "evaluator/judgement/statistics.h"
#include "evaluator/oracle/timed_baseline.h"

namespace warpsmith {
namespace {

constexpr int kBaselineWarmUps = 3;
constexpr int kBaselineRuns = 11;

Result<double> MedianBaselineUs(Bench& bench, BaselineKind& kind, const BaselineCase& of) {
  ASSIGN_OR_RETURN(auto made, kind.MakeReady(of));
  TimedBaseline baseline{kind.name(), std::move(made)};
  for (int run = 0; run < kBaselineWarmUps + kBaselineRuns; ++run) {
    if (run == kBaselineWarmUps) baseline.runs_us.clear();
    RETURN_IF_ERROR(baseline.Run(bench.device, 0));
  }
  return Median(baseline.runs_us);
}

Result<std::string> BaselineTimesOfCase(Bench& bench, const Case& timed,
                                        const std::vector<BaselineKind*>& others) {
  const Task& task = bench.known.task();
  ResolvedPlan plan;
  ASSIGN_OR_RETURN(plan.buffers, TaskBuffers(task, timed.dims));
  BufferSet set(bench.device, task, timed, plan, 0);
  RETURN_IF_ERROR(set.Allocate(Placement::kAligned256));
  RETURN_IF_ERROR(set.Fill(bench.random.Fork(), {}));
  const BaselineCase of{task, timed, bench.known.reference(), plan.buffers, {set.input_views()}};
  ASSIGN_OR_RETURN(const double eager_us, MedianBaselineUs(bench, *bench.baselines.eager, of));
  std::string line = SizesText(timed.dims) + ": " + BaselineTimeText("eager", eager_us);
  for (BaselineKind* kind : others) {
    const Result<double> us = MedianBaselineUs(bench, *kind, of);
    line += us ? ", " + BaselineTimeText(kind->name(), *us)
               : ", no time for " + kind->name() + " (" + us.error().message + ")";
  }
  return line;
}

}  // namespace

Result<std::string> BaselineTimes(Bench& bench, const EvaluationSteps& steps) {
  const std::vector<BaselineKind*> others = bench.known.task().python_reference
                                                ? std::vector<BaselineKind*>()
                                                : OthersToTime(bench.baselines, steps);
  std::string text;
  for (const Case& one : CasesOf(bench.known.task(), bench.device.facts().kind)) {
    if (one.role != CaseRole::kTrain) continue;
    ASSIGN_OR_RETURN(const std::string line, BaselineTimesOfCase(bench, one, others));
    text += (text.empty() ? "" : "\n") + line;
  }
  return text;
}

}  // namespace warpsmith
