// Repeats an evaluation during which the evaluator was suspended.
//
// The compiler, the recorders, the oracle and the runners each have time limits, and a suspension
// also distorts measurements. One rule covers all of them: such a result is discarded.
#pragma once

#include <functional>
#include <mutex>
#include <utility>

#include "common/runtime/suspension.h"
#include "evaluator/evaluator.h"

namespace warpsmith {

constexpr int kMaxSuspendedEvaluations = 4;

// Thread-safe. It must outlive the evaluations that it has started.
class SuspensionRetry {
 public:
  using Done = std::function<void(Evaluation)>;
  using Evaluate = std::function<void(EvaluationOrder, Done)>;

  explicit SuspensionRetry(Evaluate evaluate, std::function<Duration()> suspended = SuspendedTime)
      : evaluate_(std::move(evaluate)), suspended_(std::move(suspended)) {}

  // Calls `done` once. A failure that no clock can cause, such as a wrong output, is never
  // repeated. After kMaxSuspendedEvaluations, any other failure becomes infrastructure.
  void Submit(EvaluationOrder order, Done done) { Start(std::move(order), std::move(done), 1); }

  // After this call, no evaluation is repeated.
  void Stop();

 private:
  void Start(EvaluationOrder order, Done done, int attempt);

  const Evaluate evaluate_;
  const std::function<Duration()> suspended_;
  std::recursive_mutex mutex_;  // `evaluate_` may call back before it returns.
  bool stopping_ = false;
};

}  // namespace warpsmith
