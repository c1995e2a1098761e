#include "evaluator/shell/second_evaluation.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/model/devices/worker_parts.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/profile_text.h"
#include "common/model/outcomes/resized_cases.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/other_sizes.h"
#include "common/model/tasks/plan.h"
#include "evaluator/shell/fair_verdict.h"
#include "evaluator/shell/own_widths.h"

namespace warpsmith {
namespace {

struct FailedEvaluation {
  EvaluateOnce evaluate;
  EvaluationOrder order;
  Evaluation record;
  bool forbidden_tf32 = false;
  std::function<void(Evaluation)> done;
};

// A kernel that assumes a width computes wrong values or leaves its buffers at another one.
bool MayDependOnWidths(const Evaluation& record) {
  const auto* violation = std::get_if<Violation>(&record.outcome);
  return record.form == CandidateForm::kModelNew && record.failed_on &&
         (std::holds_alternative<WrongOutput>(record.outcome) ||
          std::holds_alternative<Nondeterministic>(record.outcome) ||
          std::holds_alternative<DeviceFault>(record.outcome) ||
          (violation != nullptr && violation->kind == ViolationKind::kOutOfBounds));
}

void TryWithoutTf32(const std::shared_ptr<FailedEvaluation>& failed) {
  if (!failed->forbidden_tf32 || !std::holds_alternative<WrongOutput>(failed->record.outcome))
    return failed->done(std::move(failed->record));
  EvaluationOrder order = failed->order;
  order.depth = Depth::kVerify;
  order.failed_on = failed->record.failed_on;
  order.baselines.clear();
  order.profile = false;
  failed->evaluate(
      std::move(order), Variation::kWithoutTf32, [failed](const Evaluation& exact, bool) {
        std::string& pattern = std::get<WrongOutput>(failed->record.outcome).report.pattern;
        if (IsCorrect(exact.outcome))
          pattern += std::string(pattern.empty() ? "" : "; ") +
                     "tl.dot rounds float32 inputs to TF32 by default, but this task needs full "
                     "precision: pass input_precision=\"ieee\"";
        failed->done(std::move(failed->record));
      });
}

// A worker that may not execute directly keeps the recorder's verdict.
void TryDirectly(const std::shared_ptr<FailedEvaluation>& failed) {
  failed->evaluate(failed->order, Variation::kDirect, [failed](Evaluation direct, bool) {
    const auto* trouble = std::get_if<Infrastructure>(&direct.outcome);
    const bool refused = trouble != nullptr && IsMissingPart(*trouble, kDirectPart);
    failed->done(std::move(refused ? failed->record : direct));
  });
}

std::string OwnWidthsNote(const Evaluation& failure, const std::vector<Case>& used) {
  std::vector<std::string> sizes;
  for (const Case& one : used)
    if (one.role != CaseRole::kHoldout && std::ranges::count(sizes, SizesText(one.dims)) == 0)
      sizes.push_back(SizesText(one.dims));
  return fmt::format(
      "note: This verdict is for the constructor's own sizes or the nearest that fit ({}), because "
      "the solution failed at {} with {}\n",
      fmt::join(sizes, "; "), SizesText(failure.failed_on.value_or(Trial{}).judged_case.dims),
      Describe(failure.outcome));
}

// A solution that refuses the smaller cases of its own widths must not escape its first verdict.
bool ReplacesFirstVerdict(const Outcome& at_own_widths) {
  return IsRewarded(at_own_widths) || IsUnsupportedCode(at_own_widths);
}

void TryOwnWidths(const std::shared_ptr<FailedEvaluation>& failed) {
  const Evaluation& record = failed->record;
  Task task = *failed->order.task;
  const auto cases = MayResize(task, record.device.kind) && MayDependOnWidths(record)
                         ? CasesAtOwnWidths(task, record.failed_on->judged_case.dims)
                         : std::nullopt;
  if (!cases) return TryWithoutTf32(failed);
  task.host_cases = *cases;
  EvaluationOrder order = failed->order;
  order.task = std::make_shared<const Task>(std::move(task));
  order.failed_on.reset();
  failed->evaluate(
      order, Variation::kOwnWidths, [failed, order](Evaluation own, bool forbidden_tf32) {
        if (!ReplacesFirstVerdict(own.outcome)) {
          failed->record.log +=
              "note: At the constructor's own sizes, the result is " + Describe(own.outcome) + "\n";
          return TryWithoutTf32(failed);
        }
        const std::vector<Case>& used = order.task->host_cases;
        MarkResized(failed->order.task->host_cases, used,
                    order.holdout || order.depth >= Depth::kMeasure, own.outcome);
        own.log = OwnWidthsNote(failed->record, used) + own.log;
        failed->order = order;
        failed->record = std::move(own);
        failed->forbidden_tf32 = forbidden_tf32;
        TryWithoutTf32(failed);
      });
}

EvaluateOnce WithFairVerdicts(const EvaluateOnce& evaluate) {
  return [evaluate](EvaluationOrder order, Variation variation, OnceEvaluated done) {
    auto report = [task = order.task, candidate = order.candidate, done = std::move(done)](
                      Evaluation record, bool forbidden_tf32) {
      if (!IsCorrect(record.outcome)) record.outcome = FairVerdict(*task, candidate, record);
      done(std::move(record), forbidden_tf32);
    };
    evaluate(std::move(order), variation, std::move(report));
  };
}

}  // namespace

void EvaluateAndDiagnose(const EvaluateOnce& evaluate_once, EvaluationOrder order,
                         std::function<void(Evaluation)> done) {
  const EvaluateOnce evaluate = WithFairVerdicts(evaluate_once);
  // Compiling a solution directly would mean running it.
  const HostCode mode = order.compile_only ? HostCode::kRecorded : order.task->host_code;
  if (mode == HostCode::kDirect)
    return evaluate(std::move(order), Variation::kDirect,
                    [done = std::move(done)](Evaluation record, bool) { done(std::move(record)); });
  auto failed = std::make_shared<FailedEvaluation>(
      FailedEvaluation{.evaluate = evaluate, .order = order, .done = std::move(done)});
  evaluate(std::move(order), Variation::kNone,
           [failed, mode](Evaluation record, bool forbidden_tf32) {
             if (IsCorrect(record.outcome) || !IsPythonForm(record.form))
               return failed->done(std::move(record));
             failed->order.seed = record.seed;
             failed->record = std::move(record);
             failed->forbidden_tf32 = forbidden_tf32;
             if (mode == HostCode::kAuto && NeedsDirectExecution(failed->record.outcome))
               return TryDirectly(failed);
             TryOwnWidths(failed);
           });
}

}  // namespace warpsmith
