// A baseline in the blocks of a case that is timed, and how the ones besides eager get there.
// Thread-compatible: the oracle's one thread.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "devices/device/oracle_device.h"
#include "evaluator/judgement/evaluation.h"
#include "evaluator/oracle/baseline.h"

namespace warpsmith {

struct TimedBaseline {
  std::string name;
  std::unique_ptr<Baseline> baseline;
  Values result = {};                   // of its last run
  std::vector<double> runs_us = {};     // of the block that runs now
  std::vector<double> us = {};          // of each block that counts: a run's mean
  std::vector<double> log_ratios = {};  // of its time to the candidate's, likewise
  double extra_us = 0;                  // Each run is charged this much.

  // One run on a set, timed as candidates are.
  Status Run(OracleDevice& device, size_t set);
  // The block that has run counts; `candidate_us` is the mean of the candidate's runs in it.
  void Count(double candidate_us);
  double mean_us() const;  // of the block's runs
  void Forget();           // all blocks that counted
};

// Returns the microseconds of the empty call in its steady state, or 0 if the device has none.
[[nodiscard]] Result<double> FixedCostUs(const BaselineKinds& kinds, const BaselineCase& of,
                                         OracleDevice& device);

// Returns the baselines that an evaluation times beside eager PyTorch.
std::vector<BaselineKind*> OthersToTime(const BaselineKinds& kinds, const EvaluationSteps& steps);

// Those of the kinds that can run the case, and give right values on what the first set holds now.
// Why the others are missing is added to `missing`.
std::vector<TimedBaseline> MakeOthersReady(std::span<BaselineKind* const> kinds,
                                           const BaselineCase& of,
                                           const std::function<Result<bool>(const Values&)>& right,
                                           std::vector<MissingBaseline>& missing);

// Once for each baseline and reason, however many cases have it.
void AddMissing(std::vector<MissingBaseline>& missing, MissingBaseline one);

// Returns whether the task has no baseline but eager PyTorch, and then lists `kinds` as missing.
[[nodiscard]] bool LacksOtherBaselines(const Task& task, std::span<BaselineKind* const> kinds,
                                       std::vector<MissingBaseline>& missing);

}  // namespace warpsmith
