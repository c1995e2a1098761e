// Holds the times that a runner reports against the oracle's own clock.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "evaluator/oracle/bench.h"

namespace warpsmith {

// All arguments of the constructor must outlive the object.
class ForgedTimeCheck {
 public:
  struct BufferSets {
    size_t count = 0;
    std::function<Ending(size_t set)> fill, judge;
    std::function<Ending()> check_margins;
  };

  ForgedTimeCheck(Bench& bench, const EvaluationSteps& steps, const ResolvedPlan& plan)
      : bench_(bench), steps_(steps), plan_(plan) {}

  // Call it directly after each timed run.
  void RecordRun(double reported_us);
  // At least one run must have been recorded.
  [[nodiscard]] Ending CheckTimedRuns();
  // `said_us` is the reported time of one run, and `baseline_us` sets the time limit.
  [[nodiscard]] Ending CheckAgainstWallClock(double said_us, double baseline_us,
                                             const BufferSets& buffers);

 private:
  Ending UnlessGranted(double beyond_us, const std::string& what);

  Bench& bench_;
  const EvaluationSteps& steps_;
  const ResolvedPlan& plan_;
  // Each pair is a run's reported time, and the rest of the oracle's wait.
  std::vector<std::pair<double, double>> said_and_unsaid_us_;
};

}  // namespace warpsmith
