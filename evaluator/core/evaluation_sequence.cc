#include "evaluator/core/evaluation_sequence.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/model/candidates/candidate.h"
#include "common/model/devices/worker_parts.h"
#include "common/model/outcomes/profile_text.h"
#include "common/model/outcomes/resized_cases.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/other_sizes.h"
#include "common/model/tasks/plan.h"
#include "common/runtime/sha256.h"
#include "common/suite/library_step.h"
#include "common/suite/source_encoding.h"
#include "evaluator/core/compiled.h"
#include "evaluator/core/fair_verdict.h"
#include "evaluator/core/own_widths.h"
#include "evaluator/core/precision_note.h"
#include "evaluator/judgement/evaluation.h"
#include "evaluator/judgement/thin_cases.h"
#include "evaluator/recorder/core/tunings.h"
#include "evaluator/source/without_prelude.h"

namespace warpsmith {
namespace {

using SharedCode = std::shared_ptr<const CompiledCandidate>;

void DropUnpickedConfigs(Evaluation& record) {
  std::erase_if(record.kernels, [&](const KernelInfo& kernel) {
    const auto is_picked = [&](const TunedKernel& tuned) {
      return kernel.name == TunedKernelName(tuned.kernel, tuned.config);
    };
    return kernel.triton && kernel.name.ends_with(']') && !record.tuned.empty() &&
           std::ranges::none_of(record.tuned, is_picked);
  });
}

// Returns whether the oracle has seen kernels leave their buffers only at reduced sizes.
bool FaultsAtOtherSizes(const Evaluation& record) {
  return record.failed_on && HasKind(record.outcome, InfrastructureKind::kRefusedSizes);
}

// A kernel that assumes a size computes wrong values or leaves its buffers at another one.
bool MayDependOnSizes(const Evaluation& record) {
  const Outcome& outcome = record.outcome;
  const auto* violation = std::get_if<Violation>(&outcome);
  return FaultsAtOtherSizes(record) || std::holds_alternative<WrongOutput>(outcome) ||
         std::holds_alternative<Nondeterministic>(outcome) ||
         std::holds_alternative<DeviceFault>(outcome) ||
         (violation != nullptr && violation->kind == ViolationKind::kOutOfBounds);
}

std::string OwnWidthsNote(const Evaluation& failure, const Case& used) {
  return fmt::format(
      "note: This verdict is for sizes like the problem's own ({}), because the solution failed at "
      "{} with {}\n",
      SizesText(used.dims), SizesText(failure.failed_on.value_or(Trial{}).judged_case.dims),
      Describe(failure.outcome));
}

void BlameTf32(WrongOutput& wrong) {
  wrong.cause = Cause::kTf32;
  wrong.report.pattern += std::string(wrong.report.pattern.empty() ? "" : "; ") +
                          "tl.dot rounds float32 inputs to TF32 by default, but this task needs "
                          "full precision: pass input_precision=\"ieee\"";
}

}  // namespace

bool EvaluationSequence::Attempt::resized() const {
  return judged_task != order.task || is_second_try();
}

bool EvaluationSequence::Attempt::is_second_try() const {
  return variation == Variation::kOwnWidths || variation == Variation::kSmallerCase;
}

bool EvaluationSequence::Attempt::times_holdout() const {
  return order.holdout || order.depth >= Depth::kMeasure;
}

EvaluationSequence::EvaluationSequence(EvaluationOrder order, Options options)
    : candidate_(std::exchange(order.candidate, {})), options_(std::move(options)) {
  attempt_.order = std::move(order);
}

auto EvaluationSequence::Start() -> Effect {
  const EvaluationOrder& order = attempt_.order;
  // Compiling a solution directly would mean running it.
  const bool direct = order.task->host_code == HostCode::kDirect && !order.compile_only;
  return BeginAttempt(order, direct ? Variation::kDirect : Variation::kNone);
}

// Step 1.
auto EvaluationSequence::BeginAttempt(EvaluationOrder next, Variation variation) -> Effect {
  attempt_ = {.order = std::move(next), .variation = variation};
  const EvaluationOrder& order = attempt_.order;
  const DeviceFacts& device = options_.device;
  attempt_.record = {.candidate_hash = Sha256Hex(candidate_),
                     .task = order.task->id,
                     .device = device,
                     .depth = order.depth,
                     .seed = order.seed,
                     .protocol = order.task->protocol};
  if (!options_.allow_direct && (order.task->python_reference || variation == Variation::kDirect))
    return EndAttempt(MissingPartFailure({kDirectPart, kDirectIsNotAllowed}));

  Result<std::string> text = DecodeSource(candidate_);
  if (const std::string refused = text ? RefuseText(*text) : text.error().message; !refused.empty())
    return FailPreparation(Rejected{refused});
  const Result<CandidateForm> form = FormOf(*text);
  if (!form) return FailPreparation(Rejected{form.error().message});
  attempt_.prepared.form = *form;
  attempt_.prepare = {
      .text = *text,
      .task = order.task,
      .device = device,
      .cases = options_.cases.empty()
                   ? PlanEvaluation(*order.task, device.kind, order.depth, order.holdout).verify
                   : options_.cases,
      .seed = order.compile_only ? std::nullopt : std::optional(order.seed),
      .fresh = order.depth == Depth::kConfirm,
      .without_tf32 = variation == Variation::kWithoutTf32};
  if (!IsPythonForm(*form)) {
    attempt_.compiled_text = std::move(*text);
    return CompileOrderOf(attempt_.compiled_text);
  }
  if (variation != Variation::kDirect) return CollectExtensions{attempt_.prepare};

  // A solution that runs directly is neither compiled nor recorded.
  if (*form == CandidateForm::kModelNew && !order.task->problem)
    return FailPreparation(Rejected{kModelNeedsProblem});
  attempt_.prepared.result = std::make_shared<const CompiledCandidate>(CompiledCandidate{
      .device_kind = device.kind, .form = *form, .direct_source = std::move(*text)});
  return Judge();
}

// Step 2.
auto EvaluationSequence::On(ExtensionsCollected collected) -> Effect {
  attempt_.prepared.ms += collected.ms;
  if (auto* outcome = std::get_if<Outcome>(&collected.sources))
    return FailPreparation(std::move(*outcome));
  if (!collected.triton.empty()) attempt_.prepare.device.triton = collected.triton;
  attempt_.compiled_text = std::get<std::string>(std::move(collected.sources));
  CompileOrder order = CompileOrderOf(attempt_.compiled_text);
  // A profile differs from the earlier compilation only in its device code too.
  if (collected.earlier &&
      (collected.earlier->python != attempt_.prepare.text || order.counts_work)) {
    // The cache usually has the earlier compilation.
    order = CompileOrderOf(collected.earlier->extensions);
    order.counts_work = false;
    attempt_.earlier = std::move(collected.earlier);
  }
  return order;
}

CompileOrder EvaluationSequence::CompileOrderOf(std::string text) const {
  const DeviceFacts& device = options_.device;
  const CandidateForm form = attempt_.prepared.form;
  if (IsPythonForm(form) && attempt_.order.task->protocol != Protocol::kWarpsmith)
    text += kWithoutPreludeLine;
  return {.text = std::move(text),
          .device_kind = device.kind,
          .architecture = device.architecture,
          .toolkit = device.toolkit,
          .fresh = attempt_.prepare.fresh,
          .form = IsPythonForm(form) ? CandidateForm::kModelNew : form,
          .counts_work = attempt_.order.profile && device.kind == DeviceKind::kHost};
}

// Step 3.
auto EvaluationSequence::On(CompileDone done) -> Effect {
  PreparedCandidate& prepared = attempt_.prepared;
  prepared.ms += done.ms;
  auto* code = std::get_if<SharedCode>(&done.result);
  if (attempt_.earlier && !attempt_.earlier_code) {
    // The earlier solution was compiled. With its kernels' names, only device code remains to do.
    CompileOrder order = CompileOrderOf(attempt_.compiled_text);
    if (code != nullptr) order.launched_kernels = (*code)->launched_kernels;
    if (order.launched_kernels.empty())
      attempt_.earlier.reset();
    else
      attempt_.earlier_code = *code;
    return order;
  }
  if (code == nullptr) return FailPreparation(std::get<Outcome>(std::move(done.result)));
  // The compiler treats a Python function's extensions as those of a ModelNew.
  if (attempt_.earlier_code || (*code)->form != prepared.form) {
    auto combined = std::make_shared<CompiledCandidate>(**code);
    combined->form = prepared.form;
    if (attempt_.earlier_code) combined->host_code = attempt_.earlier_code->host_code;
    *code = std::move(combined);
  }
  prepared.result = std::move(*code);
  if (prepared.form == CandidateForm::kPlan) return Judge();
  return RecordHostCode{.order = attempt_.prepare,
                        .prepared = prepared,
                        .host = attempt_.earlier.value_or(
                            SolutionSources{attempt_.prepare.text, attempt_.compiled_text}),
                        .is_earlier = attempt_.earlier.has_value()};
}

// Step 4.
auto EvaluationSequence::On(PreparedCandidate recorded) -> Effect {
  attempt_.prepared = std::move(recorded);
  return Judge();
}

auto EvaluationSequence::FailPreparation(Outcome outcome) -> Effect {
  attempt_.prepared.result = std::move(outcome);
  return Judge();
}

// Step 5.
auto EvaluationSequence::Judge() -> Effect {
  Evaluation& record = attempt_.record;
  const PreparedCandidate& prepared = attempt_.prepared;
  record.form = prepared.form;
  record.stages.push_back({Stage::kCompile, prepared.ms});
  if (const auto* outcome = std::get_if<Outcome>(&prepared.result)) {
    if (const auto* error = std::get_if<CompileError>(outcome)) record.log = error->log;
    return EndAttempt(*outcome);
  }
  const CompiledCandidate& code = *std::get<SharedCode>(prepared.result);
  const PrerecordedCases& recorded = prepared.recorded;
  if (!code.direct_source.empty()) record.host_code = HostCode::kDirect;
  record.kernels = code.kernels;
  std::ranges::copy(recorded.triton_kernels, std::back_inserter(record.kernels));
  record.operators = recorded.operators;
  record.ops = LibraryOps(code.plan);
  record.log = code.log;
  if (!recorded.output.empty())
    record.log =
        CutLog(record.log + (record.log.empty() ? "" : "\n") + recorded.output, options_.log_bytes);
  // The oracle reports a candidate's own failure, together with the case that caused it.
  if (attempt_.order.compile_only || (recorded.failure && IsInfrastructure(*recorded.failure)))
    return EndAttempt(recorded.failure.value_or(Correct{}));

  const SharedTask task = prepared.resized_task ? prepared.resized_task : attempt_.order.task;
  attempt_.judged_task = task;
  attempt_.forbidden_tf32 = recorded.uses_tf32 && task->precision != Precision::kTf32;
  attempt_.precision_note = PrecisionNote(
      *task, prepared.form == CandidateForm::kPlan ? attempt_.compiled_text : code.device_source,
      recorded);
  record.other_sizes = HasOtherSizes(*task, record.device.kind);
  // A new train case needs its own packages. The oracle lists those that it lacks as missing.
  if (attempt_.resized() && !recorded.failure && !attempt_.order.baselines.empty())
    return BuildBaselines{task, record.device, attempt_.order.baselines, attempt_.times_holdout()};
  return On(BaselinesBuilt{});
}

auto EvaluationSequence::On(BaselinesBuilt /*built*/) -> Effect {
  const EvaluationOrder& order = attempt_.order;
  PreparedCandidate& prepared = attempt_.prepared;
  return LaneOrder{.task = attempt_.judged_task,
                   .compiled = std::get<SharedCode>(std::move(prepared.result)),
                   .depth = order.depth,
                   .seed = order.seed,
                   .failed_on = order.failed_on,
                   .profile = order.profile,
                   .look = order.look,
                   .baselines = order.baselines,
                   .holdout = order.holdout,
                   .extra = order.extra,
                   .only_case = order.only_case,
                   .is_second_try = attempt_.is_second_try(),
                   .library_steps = !attempt_.record.ops.empty() || prepared.recorded.library_steps,
                   .recorded = std::move(prepared.recorded.cases),
                   .recorder = std::move(prepared.recorder)};
}

auto EvaluationSequence::On(DeviceReplied replied) -> Effect {
  Evaluation& record = attempt_.record;
  EvaluateReply& reply = replied.reply;
  record.verified = reply.verified;
  std::ranges::move(reply.skipped_checks, std::back_inserter(record.device.skipped_checks));
  record.operator_time_share = reply.operator_time_share;
  record.kernel_share = reply.kernel_share;
  record.failed_on = std::move(reply.failed_on);
  record.profile = std::move(reply.profile);
  record.tuned = std::move(reply.tuned);
  DropUnpickedConfigs(record);
  if (replied.gpu && replied.gpu->hold != ClockHold::kUnverified)
    record.device.clock_mode = ClockMode::kLocked;
  record.gpu = std::move(replied.gpu);
  record.stages.insert(record.stages.end(), reply.stages.begin(), reply.stages.end());
  const std::string note = IsCorrect(reply.outcome) ? attempt_.precision_note : "";
  record.log = CutLog(note + record.log + reply.log, options_.log_bytes);

  // A candidate's choice of sizes must not fail a whole run.
  if (attempt_.resized() && HasKind(reply.outcome, InfrastructureKind::kBadTask)) {
    record.failed_on.reset();
    return EndAttempt(RefusedSizes("at others, " + std::get<Infrastructure>(reply.outcome).detail));
  }
  MarkResized(attempt_.order.task->host_cases, attempt_.judged_task->host_cases,
              attempt_.times_holdout(), reply.outcome);
  return EndAttempt(std::move(reply.outcome));
}

// Step 6.
auto EvaluationSequence::EndAttempt(Outcome outcome) -> Effect {
  Evaluation& record = attempt_.record;
  record.outcome = std::move(outcome);
  if (!IsCorrect(record.outcome))
    record.outcome = FairVerdict(*attempt_.order.task, candidate_, record);
  // This releases the recorder's process before any further attempt.
  if (!attempt_.order.compile_only) attempt_.prepared = {};

  const bool is_auto = attempt_.order.task->host_code == HostCode::kAuto;
  switch (attempt_.variation) {
    case Variation::kNone:
      verdict_ = std::move(attempt_);
      if (verdict_.order.compile_only || verdict_.record.form == CandidateForm::kPlan) break;
      if (is_auto && IsPythonForm(verdict_.record.form) &&
          NeedsDirectExecution(verdict_.record.outcome))
        return BeginAttempt(verdict_.order, Variation::kDirect);
      return TryOwnWidths();
    case Variation::kDirect: {
      // A worker that may not execute directly keeps the recorder's verdict.
      const auto* failure = std::get_if<Infrastructure>(&record.outcome);
      if (!is_auto || failure == nullptr || failure->part != kDirectPart)
        verdict_ = std::move(attempt_);
      break;
    }
    case Variation::kOwnWidths: WeighOwnWidths(); return TrySmallerCase();
    case Variation::kSmallerCase: WeighOwnWidths(); return TryWithoutTf32();
    case Variation::kWithoutTf32:
      if (IsCorrect(record.outcome)) BlameTf32(std::get<WrongOutput>(verdict_.record.outcome));
      break;
  }
  return EvaluationEnded{std::move(verdict_.record), std::move(verdict_.prepared)};
}

// A solution that fails at sizes which the importer chose is evaluated at sizes like its own.
auto EvaluationSequence::TryOwnWidths() -> Effect {
  const Evaluation& first = verdict_.record;
  const Task& listed = *verdict_.order.task;
  const auto like_own = first.failed_on && MayDependOnSizes(first) &&
                                MayResize(listed, first.device.kind) &&
                                verdict_.order.only_case == 0
                            ? CaseLikeOwnSizes(listed, first.failed_on->judged_case.dims)
                            : std::nullopt;
  return like_own ? TryCase(*like_own, Variation::kOwnWidths) : TryWithoutTf32();
}

// The second try's case suits a kernel whose work is linear in its tensors. It can be too large for
// one with many idle threads, or with a loop over a whole row in each thread.
auto EvaluationSequence::TrySmallerCase() -> Effect {
  const Evaluation& second = verdict_.record;
  const Task& task = *verdict_.order.task;
  const auto* rejected = std::get_if<Rejected>(&second.outcome);
  const bool is_too_large = verdict_.is_second_try() && rejected != nullptr &&
                            rejected->kind == RejectionKind::kNeedsGpu && second.failed_on &&
                            second.failed_on->judged_case == task.host_cases.front();
  const auto smaller = is_too_large ? SmallerCaseLikeOwnSizes(task) : std::nullopt;
  return smaller ? TryCase(*smaller, Variation::kSmallerCase) : TryWithoutTf32();
}

auto EvaluationSequence::TryCase(const Case& train, Variation variation) -> Effect {
  const Task& listed = *verdict_.order.task;
  auto task = std::make_shared<Task>(listed);
  std::erase_if(task->host_cases, [&](const Case& one) {
    return one.role != CaseRole::kEdge || !IsOwnCase(listed, one.dims) || one.dims == train.dims;
  });
  task->host_cases.insert(task->host_cases.begin(), train);
  EvaluationOrder order = verdict_.order;
  order.task = std::move(task);
  order.failed_on.reset();
  return BeginAttempt(std::move(order), variation);
}

void EvaluationSequence::WeighOwnWidths() {
  Evaluation& own = attempt_.record;
  // A solution that refuses the smaller cases of its own widths must not escape its first verdict.
  if (!IsRewarded(own.outcome) && !HasKind(own.outcome, InfrastructureKind::kUnsupported) &&
      !FaultsAtOtherSizes(own)) {
    verdict_.record.log +=
        "note: At sizes like the problem's own, the result is " + Describe(own.outcome) + "\n";
    return;
  }
  const std::vector<Case>& used = attempt_.order.task->host_cases;
  MarkResized(verdict_.order.task->host_cases, used, attempt_.times_holdout(), own.outcome);
  own.log = OwnWidthsNote(verdict_.record, used.front()) + own.log;
  verdict_ = std::move(attempt_);
}

// A wrong output is blamed on TF32 only if full precision makes it correct.
auto EvaluationSequence::TryWithoutTf32() -> Effect {
  if (!verdict_.forbidden_tf32 || !std::holds_alternative<WrongOutput>(verdict_.record.outcome))
    return EvaluationEnded{std::move(verdict_.record)};
  EvaluationOrder order = verdict_.order;
  order.depth = Depth::kVerify;
  order.failed_on = verdict_.record.failed_on;
  order.baselines.clear();
  order.profile = false;
  return BeginAttempt(std::move(order), Variation::kWithoutTf32);
}

}  // namespace warpsmith
