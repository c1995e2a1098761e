// The evaluation of one candidate on one device, from loading to its score (docs/evaluation.md).
// Thread-compatible: the oracle's one thread.
#pragma once

#include <cstdint>
#include <list>
#include <memory>

#include "devices/device/oracle_device.h"
#include "evaluator/judgement/evaluation.h"
#include "evaluator/oracle/baseline.h"
#include "evaluator/oracle/bench.h"
#include "evaluator/oracle/case_judge.h"
#include "evaluator/oracle/runner_link.h"
#include "schema/child.h"

namespace warpsmith {

class Judge {
 public:
  // All must outlive it. A positive `timing_attempts` replaces EvaluationSteps::attempts.
  Judge(OracleDevice& device, RunnerLink& runner, const BaselineKinds& baselines,
        const AskForRecording& ask, const PreparationOptions& preparation, int timing_attempts);

  // Never fails otherwise than by an outcome. Everything is drawn from the request's seed.
  EvaluateReply Evaluate(const EvaluateRequest& request);

 private:
  Outcome Run(const EvaluateRequest& request, PartTimes& parts, EvaluateReply& reply);
  Outcome Run(Bench& bench, const EvaluationSteps& steps, CasePlans& own_plans,
              std::vector<TunedKernel>& tuned);
  Result<KnownTask*> Know(const Task& task);

  static constexpr size_t kTasksKept = 32;

  OracleDevice& device_;
  RunnerLink& runner_;
  const BaselineKinds& baselines_;
  const AskForRecording& ask_;
  const int timing_attempts_;
  PreparationCache prepared_;
  std::list<std::unique_ptr<KnownTask>> known_;  // the last used first
};

}  // namespace warpsmith
