// The two verification runs of a case are compared with fp64, unless a large case is screened.
// Every other checked output first meets PyTorch's result without TF32, at half of each bound.
// PyTorch's own error takes at most the other half, so such an output is within the bounds of fp64
// too. fp64 decides every output that fails there, or has bounds per row. Timed outputs are first
// compared with the baseline's, with bounds widened by twice its error, except for one random
// buffer set per round. `exact` and `index_by_value` use the reference's own dtypes, and a bool
// must be 0 or 1.
#include "evaluator/oracle/case_judge.h"

#include <algorithm>
#include <utility>

#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/input_pattern.h"
#include "evaluator/oracle/index_targets.h"
#include "evaluator/oracle/tolerances.h"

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
  // libtorch reports a failed assertion only in the text of its exception.
  const bool asserted = kind == InfrastructureKind::kBadTask &&
                        error.message.find("device-side assert") != std::string::npos;
  return Infrastructure{.kind = kind,
                        .detail = error.message,
                        .cause = asserted ? Cause::kDeviceAssertion : Cause::kOther};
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

Result<Values> Truth::Exact() {
  if (has_exact()) return exact_;
  native_ = {};
  ASSIGN_OR_RETURN(exact_, reference_.RunExact(dims_, set_.input_views(), buffers_, {}, slicing_));
  return exact_;
}

Result<Values> Truth::Native() {
  if (!native_.empty()) return native_;
  ASSIGN_OR_RETURN(native_, reference_.Run(dims_, set_.input_views(), buffers_));
  return native_;
}

Result<Values> Truth::Intermediates() {
  if (!intermediates_.empty()) return intermediates_;
  ASSIGN_OR_RETURN(intermediates_, reference_.RunIntermediates(dims_, set_.input_views()));
  return intermediates_;
}

CaseJudge::CaseJudge(const Task& task, const Case& judged, const CaseBounds& bounds)
    : task_(task),
      case_(judged),
      slicing_(bounds.slicing),
      widened_(!bounds.widened_atol.empty()),
      has_offset_(bounds.has_offset),
      few_draws_(bounds.few_draws) {
  for (size_t i = 0; i < task.outputs.size(); ++i) {
    const ErrorStats& errors = bounds.errors[i];
    Measure measure{
        MakeRule(ToleratedOutput(task, bounds, i, judged.dims), bounds.expected_rms[i], errors),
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

bool CaseJudge::MayUseNative(size_t output) const {
  const Measure& measure = against_exact_[output];
  return measure.rule.kind == CompareKind::kValue && IsFloating(measure.rule.dtype) &&
         !measure.local;
}

Result<bool> CaseJudge::PassesByNative(const BufferSet& set, const Values& native) const {
  for (size_t i = 0; i < task_.outputs.size(); ++i) {
    if (!MayUseNative(i)) return false;
    ASSIGN_OR_RETURN(const bool near, NearNative(set, set.outputs(), i, native, 0.5));
    if (!near) return false;
  }
  return true;
}

Result<bool> CaseJudge::NearNative(const BufferSet& set, const Values& got, size_t output,
                                   const Values& native, double share_of_bounds) const {
  Comparand c = Compared(set, output, native, against_exact_[output], {});
  c.got = &got;
  for (double* bound : {&c.rule.rtol, &c.rule.atol, &c.rule.max_bound, &c.rule.rms_bound})
    *bound *= share_of_bounds;
  return Passes(c);
}

Result<std::optional<CaseJudge::Mismatch>> CaseJudge::JudgeOutput(const BufferSet& set,
                                                                  size_t output,
                                                                  Truth& truth) const {
  if (MayUseNative(output) && !truth.has_exact()) {
    ASSIGN_OR_RETURN(const Values native, truth.Native());
    ASSIGN_OR_RETURN(const bool near, NearNative(set, set.outputs(), output, native, 0.5));
    if (near) return std::nullopt;
  }
  Mismatch against{.output = output, .measure = against_exact_[output]};
  if (ComparesNative(task_.outputs[output])) {
    ASSIGN_OR_RETURN(against.expected, truth.Native());
    ASSIGN_OR_RETURN(against.intermediates, truth.Intermediates());
  } else {
    ASSIGN_OR_RETURN(against.expected, truth.Exact());
  }
  const auto compare = [&] {
    return Passes(Compared(set, output, against.expected, against.measure, against.intermediates));
  };
  ASSIGN_OR_RETURN(bool passes, compare());
  if (ElementRule& rule = against.measure.rule;
      !passes && few_draws_ && rule.kind == CompareKind::kValue) {
    ASSIGN_OR_RETURN(const Values native, truth.Native());
    ASSIGN_OR_RETURN(const Deviation own,
                     DeviationOf(native, against.expected, output, set.device()));
    rule.max_bound = std::max(rule.max_bound, kMaxFactor * own.errors.max_abs);
    rule.rms_bound = std::max(rule.rms_bound, kRmsFactor * own.errors.rms());
    ASSIGN_OR_RETURN(passes, compare());
  }
  if (auto& local = against.measure.local; !passes && local) {
    ASSIGN_OR_RETURN(const Values native, truth.Native());
    ASSIGN_OR_RETURN(local, WithErrorsOf(*local, native, against.expected, output));
    ASSIGN_OR_RETURN(passes, compare());
  }
  if (passes) return std::nullopt;
  return against;
}

Result<std::optional<CaseJudge::Mismatch>> CaseJudge::FirstMismatch(const BufferSet& set,
                                                                    Truth& truth) const {
  for (size_t i = 0; i < task_.outputs.size(); ++i) {
    ASSIGN_OR_RETURN(std::optional<Mismatch> mismatch, JudgeOutput(set, i, truth));
    if (!mismatch) continue;
    if (!widened_ && !has_offset_) return mismatch;
    // The bounds come from a few draws, and a rare one may still come near a pole.
    ASSIGN_OR_RETURN(const bool counts,
                     widened_ ? IsWellBehaved(set, truth) : EagerPasses(set, truth, i));
    return counts ? mismatch : std::nullopt;
  }
  return std::nullopt;
}

Ending CaseJudge::AgainstTruth(const BufferSet& set, Truth& truth,
                               const std::vector<int64_t>& look) const {
  const auto found = FirstMismatch(set, truth);
  if (!found) return InfrastructureFrom(found.error());
  if (!*found) return std::nullopt;
  const Mismatch& wrong = **found;
  const Values poison = set.PoisonOf(wrong.output);
  Comparand c = Compared(set, wrong.output, wrong.expected, wrong.measure, wrong.intermediates);
  c.poison = &poison;
  c.look = look;
  auto report = Report(c);
  if (!report) return InfrastructureFrom(report.error());
  if (!*report)
    return Provoked(InfrastructureKind::kInternal,
                    "the fast and the exact comparison disagree on output " + c.spec->name);
  return WrongOutput{std::move(**report)};
}

Result<bool> CaseJudge::IsRight(const BufferSet& set, Truth& truth) const {
  // An output beyond twice the bounds of the native result is beyond those of the fp64 result.
  for (size_t i = 0; i < task_.outputs.size() && !widened_ && !has_offset_; ++i) {
    if (!MayUseNative(i)) continue;
    ASSIGN_OR_RETURN(const Values native, truth.Native());
    ASSIGN_OR_RETURN(const bool near, NearNative(set, set.outputs(), i, native, 2));
    if (!near && AllFinite(native, i)) return false;
  }
  ASSIGN_OR_RETURN(const auto mismatch, FirstMismatch(set, truth));
  return !mismatch;
}

Result<bool> CaseJudge::IsWellBehaved(const BufferSet& set, Truth& truth) const {
  ASSIGN_OR_RETURN(const Values exact, truth.Exact());
  ASSIGN_OR_RETURN(const Values native, truth.Native());
  for (size_t i = 0; i < task_.outputs.size(); ++i) {
    if (!AllFinite(native, i) || !AllFinite(exact, i)) return false;
    if (task_.outputs[i].compare != CompareKind::kValue) continue;
    const Measure strict{.rule = MakeRule(task_.outputs[i], RmsOf(exact, i), {})};
    Comparand c = Compared(set, i, exact, strict, {});
    c.got = &native;
    ASSIGN_OR_RETURN(const bool passes, Passes(c));
    if (!passes) return false;
  }
  return true;
}

Result<bool> CaseJudge::EagerPasses(const BufferSet& set, Truth& truth, size_t output) const {
  if (ComparesNative(task_.outputs[output])) return true;
  ASSIGN_OR_RETURN(const Values exact, truth.Exact());
  ASSIGN_OR_RETURN(const Values native, truth.Native());
  Comparand c = Compared(set, output, exact, against_exact_[output], {});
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
                                        const std::function<Result<Values>()>& run_eager,
                                        Truth& truth) const {
  for (size_t i = 0; i < task_.outputs.size(); ++i) {
    if (MayUseNative(i) && !truth.has_exact()) {
      ASSIGN_OR_RETURN(const Values strict, truth.Native());
      ASSIGN_OR_RETURN(const bool near, NearNative(set, got, i, strict, 0.5));
      if (near) continue;
    }
    const bool native = ComparesNative(task_.outputs[i]);
    ASSIGN_OR_RETURN(const Values expected, native ? truth.Native() : truth.Exact());
    ASSIGN_OR_RETURN(const Values intermediates, truth.Intermediates());
    ASSIGN_OR_RETURN(const Values eager, run_eager());
    Measure measure = against_exact_[i];
    if (!native) {
      ASSIGN_OR_RETURN(const ErrorStats errors, ErrorsOf(eager, expected, i));
      measure.rule.max_bound = std::max(measure.rule.max_bound, kMaxFactor * errors.max_abs);
      measure.rule.rms_bound = std::max(measure.rule.rms_bound, kRmsFactor * errors.rms());
      if (measure.local) {
        ASSIGN_OR_RETURN(measure.local, WithErrorsOf(*measure.local, eager, expected, i));
      }
    }
    Comparand c = Compared(set, i, expected, measure, intermediates);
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

}  // namespace warpsmith
