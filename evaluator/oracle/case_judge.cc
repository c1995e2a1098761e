#include "evaluator/oracle/case_judge.h"

#include <algorithm>
#include <utility>

#include "common/model/input_pattern.h"
#include "evaluator/judgement/nearby_case.h"
#include "evaluator/oracle/index_targets.h"
#include "evaluator/oracle/lint.h"

namespace warpsmith {

Outcome InfrastructureFrom(const Error& error) {
  InfrastructureKind kind = InfrastructureKind::kInternal;
  switch (error.code) {
    case ErrorCode::kInvalidInput: kind = InfrastructureKind::kBadTask; break;
    case ErrorCode::kExhausted: kind = InfrastructureKind::kOutOfMemory; break;
    case ErrorCode::kMissing: kind = InfrastructureKind::kDeviceLost; break;
    case ErrorCode::kUnavailable: kind = InfrastructureKind::kDriver; break;
    default: break;
  }
  return Infrastructure{kind, error.message};
}

Ending OnContent(Ending ending, Arrangement how) {
  if (!ending) return ending;
  if (auto* wrong = std::get_if<WrongOutput>(&*ending)) {
    std::string& pattern = wrong->report.pattern;
    pattern +=
        (pattern.empty() ? "" : "; ") + std::string("with inputs ") + InputPattern(ToString(how));
  }
  return ending;
}

CaseJudge::CaseJudge(const Task& task, const Case& judged, const CaseBounds& bounds)
    : task_(task),
      case_(judged),
      widened_(!bounds.widened_atol.empty()),
      has_offset_(bounds.has_offset) {
  for (size_t i = 0; i < task.outputs.size(); ++i) {
    const ErrorStats& errors = bounds.errors[i];
    Measure measure{MakeRule(ToleratedOutput(task, bounds, i), bounds.expected_rms[i], errors),
                    bounds.local[i]};
    if (widened_ && measure.rule.kind == CompareKind::kValue) {
      measure.rule.rtol = std::max(measure.rule.rtol, kWidenedRtol);
      measure.rule.atol = std::max(measure.rule.atol, bounds.widened_atol[i]);
    }
    against_exact_.push_back(measure);
    const double alone = measure.rule.atol;
    measure.rule = AgainstBaseline(measure.rule, errors);
    if (measure.local) measure.local->more_atol = measure.rule.atol - alone;
    against_baseline_.push_back(std::move(measure));
  }
}

Result<Truth> CaseJudge::TruthFor(const Reference& reference, const BufferSet& set,
                                  std::span<const BufferSpec> buffers) const {
  Truth truth;
  ASSIGN_OR_RETURN(truth.exact, reference.RunExact(case_.dims, set.input_views(), buffers));
  truth.run_native = [&reference, &dims = case_.dims, &set, buffers] {
    return reference.Run(dims, set.input_views(), buffers);
  };
  if (std::ranges::any_of(task_.outputs, ComparesNative)) {
    ASSIGN_OR_RETURN(truth.native, truth.run_native());
    ASSIGN_OR_RETURN(truth.intermediates,
                     reference.RunIntermediates(case_.dims, set.input_views()));
  }
  return truth;
}

Comparand CaseJudge::Compared(const BufferSet& set, size_t output, const Values& expected,
                              const Measure& measure, const Values& intermediates) const {
  Comparand c{.spec = &task_.outputs[output],
              .timed_case = case_,
              .rule = measure.rule,
              .expected = &expected,
              .got = &set.outputs(),
              .expected_index = output,
              .got_index = output,
              .device = &set.device()};
  if (measure.local) c.local = &*measure.local;
  SetIndexTarget(task_, output, set.inputs(), intermediates, c);
  return c;
}

namespace {

// Reports destroy the output's content.
Ending JudgeOutput(BufferSet& set, size_t output, Comparand c, const Truth& truth) {
  auto passes = Passes(c);
  LocalTolerance widened;
  if (passes && !*passes && c.local != nullptr) {
    const auto native = truth.run_native();
    if (!native) return InfrastructureFrom(native.error());
    auto local = WithErrorsOf(*c.local, *native, truth.exact, output);
    if (!local) return InfrastructureFrom(local.error());
    widened = std::move(*local);
    c.local = &widened;
    passes = Passes(c);
  }
  if (!passes) return InfrastructureFrom(passes.error());
  if (*passes) return std::nullopt;
  // Keep what was got, make the buffer what it was before, and see which elements never changed.
  const Values got = CloneOf(set.outputs(), output);
  if (auto done = set.RenewOutput(output); !done) return InfrastructureFrom(done.error());
  const Values poison = CloneOf(set.outputs(), output);
  c.got = &got;
  c.got_index = 0;
  c.poison = &poison;
  auto report = Report(c);
  if (!report) return InfrastructureFrom(report.error());
  if (!*report)
    return Infrastructure{InfrastructureKind::kInternal,
                          "the fast and the exact comparison disagree on output " + c.spec->name};
  return WrongOutput{std::move(**report)};
}

}  // namespace

Ending CaseJudge::AgainstTruth(BufferSet& set, const Truth& truth,
                               const std::vector<int64_t>& look) const {
  for (size_t i = 0; i < task_.outputs.size(); ++i) {
    const Values& expected = ComparesNative(task_.outputs[i]) ? truth.native : truth.exact;
    Comparand c = Compared(set, i, expected, against_exact_[i], truth.intermediates);
    c.look = look;
    Ending ending = JudgeOutput(set, i, c, truth);
    if (!ending) continue;
    if (!(widened_ || has_offset_) || IsInfrastructure(*ending)) return ending;
    // The bounds come from a few draws, and a rare one may still come near a pole.
    const auto counts = widened_ ? IsWellBehaved(set, truth) : EagerPasses(set, truth, i);
    if (!counts) return InfrastructureFrom(counts.error());
    return *counts ? ending : std::nullopt;
  }
  return std::nullopt;
}

Result<bool> CaseJudge::IsWellBehaved(const BufferSet& set, const Truth& truth) const {
  ASSIGN_OR_RETURN(const Values native, truth.run_native());
  for (size_t i = 0; i < task_.outputs.size(); ++i) {
    if (!AllFinite(native, i) || !AllFinite(truth.exact, i)) return false;
    if (task_.outputs[i].compare != CompareKind::kValue) continue;
    const Measure strict{.rule = MakeRule(task_.outputs[i], RmsOf(truth.exact, i), {})};
    Comparand c = Compared(set, i, truth.exact, strict, {});
    c.got = &native;
    ASSIGN_OR_RETURN(const bool passes, Passes(c));
    if (!passes) return false;
  }
  return true;
}

Result<bool> CaseJudge::EagerPasses(const BufferSet& set, const Truth& truth, size_t output) const {
  if (ComparesNative(task_.outputs[output])) return true;
  ASSIGN_OR_RETURN(const Values native, truth.run_native());
  Comparand c = Compared(set, output, truth.exact, against_exact_[output], truth.intermediates);
  c.got = &native;
  c.local = nullptr;  // JudgeOutput has widened the local bounds by PyTorch's errors.
  return Passes(c);
}

Result<bool> CaseJudge::NearBaseline(const BufferSet& set, const Values& baseline) const {
  for (size_t i = 0; i < task_.outputs.size(); ++i) {
    ASSIGN_OR_RETURN(const bool passes,
                     Passes(Compared(set, i, baseline, against_baseline_[i], {})));
    if (!passes) return false;
  }
  return true;
}

Result<bool> CaseJudge::IsRightBaseline(const BufferSet& set, const Values& got,
                                        const Values& eager, const Truth& truth) const {
  for (size_t i = 0; i < task_.outputs.size(); ++i) {
    const bool native = ComparesNative(task_.outputs[i]);
    Measure measure = against_exact_[i];
    if (!native) {
      ASSIGN_OR_RETURN(const ErrorStats errors, ErrorsOf(eager, truth.exact, i));
      measure.rule.max_bound = std::max(measure.rule.max_bound, kMaxFactor * errors.max_abs);
      measure.rule.rms_bound = std::max(measure.rule.rms_bound, kRmsFactor * errors.rms());
      if (measure.local) {
        ASSIGN_OR_RETURN(measure.local, WithErrorsOf(*measure.local, eager, truth.exact, i));
      }
    }
    Comparand c =
        Compared(set, i, native ? truth.native : truth.exact, measure, truth.intermediates);
    c.got = &got;
    ASSIGN_OR_RETURN(bool passes, Passes(c));
    if (!passes && native) {
      c.expected = &eager;
      ASSIGN_OR_RETURN(passes, Passes(c));
    }
    if (!passes) return false;
  }
  return true;
}

Result<std::unique_ptr<KnownTask>> KnownTask::Make(const Task& task, OracleDevice& device) {
  ASSIGN_OR_RETURN(Reference reference,
                   Reference::Compile(task, device.facts().kind, device.facts().index));
  RETURN_IF_ERROR(LintTask(task, reference, device));
  return std::unique_ptr<KnownTask>(new KnownTask(task, std::move(reference)));
}

Result<const CaseBounds*> KnownTask::Bounds(size_t case_index, OracleDevice& device) {
  const auto known = bounds_.find(case_index);
  if (known != bounds_.end()) return &known->second;
  ASSIGN_OR_RETURN(CaseBounds bounds, MeasureBounds(task_, case_index, reference_, device));
  return &bounds_.emplace(case_index, std::move(bounds)).first->second;
}

const std::vector<PatternCheck>& KnownTask::Arrangements(size_t case_index, OracleDevice& device) {
  const auto [known, is_new] = arrangements_.try_emplace(case_index);
  if (!is_new) return known->second;
  const Dims& dims = CasesOf(task_, device.facts().kind)[case_index].dims;
  if (const auto drawn = Bounds(case_index, device))
    known->second = MeasurePatterns(task_, dims, **drawn, reference_, device);
  return known->second;
}

const UnlistedCase* KnownTask::Unlisted(OracleDevice& device, uint16_t which, bool other_scalars) {
  constexpr size_t kKept = 16;  // replays name others than the few that are drawn
  constexpr int kTries = 3;     // a reference need not take any dims but the listed ones
  const auto known = unlisted_.find({which, other_scalars});
  if (known != unlisted_.end()) return known->second.get();
  if (unlisted_.size() >= kKept) unlisted_.clear();
  auto& unlisted = unlisted_[{which, other_scalars}];
  const auto& cases = CasesOf(task_, device.facts().kind);
  Random random(which);
  for (int i = 0; i < kTries && !unlisted; ++i) {
    const auto dims = NearbyDims(cases, random, PresenceDimsOf(task_));
    if (!dims) break;
    Task other = other_scalars ? WithOtherScalars(task_) : task_;
    auto reference = Reference::Compile(other, device.facts().kind, device.facts().index);
    if (!reference) continue;
    auto bounds = MeasureUnlistedBounds(other, *dims, *reference, device);
    if (!bounds) continue;
    unlisted = std::make_unique<UnlistedCase>(UnlistedCase{
        std::move(other), std::move(*reference), {CaseRole::kEdge, *dims}, std::move(*bounds)});
  }
  return unlisted.get();
}

}  // namespace warpsmith
