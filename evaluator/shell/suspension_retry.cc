// A gap of over 0.2 s between two readings of the supervisor's clock is a suspension. The repeated
// evaluation keeps its seed. A fault that no clock can cause, such as a wrong output, needs no
// repetition. After four suspended evaluations, a failure is `infrastructure(too_noisy)`.
#include "evaluator/shell/suspension_retry.h"

#include <variant>

#include "common/model/rewards/reward.h"
#include "common/runtime/log.h"

namespace warpsmith {
namespace {

// A second evaluation would only give a kernel with a rare fault a chance to hide it.
bool IsIndependentOfTime(const Outcome& outcome) {
  return std::holds_alternative<CompileError>(outcome) ||
         std::holds_alternative<WrongOutput>(outcome) ||
         std::holds_alternative<Nondeterministic>(outcome) ||
         (std::holds_alternative<Violation>(outcome) && !IsCheat(outcome));
}

}  // namespace

void SuspensionRetry::Stop() {
  const std::scoped_lock lock(mutex_);
  stopping_ = true;
}

void SuspensionRetry::Start(EvaluationOrder order, Done done, int attempt) {
  auto review = [this, again = order, done = std::move(done), attempt,
                 before = suspended_()](Evaluation record) mutable {
    if (suspended_() == before || IsIndependentOfTime(record.outcome))
      return done(std::move(record));
    if (const std::scoped_lock lock(mutex_); !stopping_ && attempt < kMaxSuspendedEvaluations) {
      LogInfo("evaluation_suspended",
              {{"task", record.task}, {"discarded", OutcomeLabel(record.outcome)}});
      again.seed = record.seed;
      return Start(std::move(again), std::move(done), attempt + 1);
    }
    // A correct kernel has passed its checks, and its medians ignore the suspended round.
    if (!IsCorrect(record.outcome))
      record.outcome = Infrastructure{
          InfrastructureKind::kTooNoisy,
          "the evaluator was suspended during each attempt; the last one ended with " +
              Describe(record.outcome)};
    done(std::move(record));
  };
  evaluate_(std::move(order), std::move(review));
}

}  // namespace warpsmith
