#include "common/episode/tool_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <set>
#include <string_view>

#include "common/base/utf8.h"
#include "common/model/outcomes/advice.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/profile_text.h"
#include "common/model/outcomes/resized_cases.h"
#include "common/model/outcomes/unsupported.h"
#include "common/model/tasks/input_pattern.h"

namespace warpsmith {
namespace {

constexpr size_t kMaxToolLogBytes = 4096;

// The cut must not split a UTF-8 sequence, because the text is stored as JSON.
std::string CutToolLog(std::string_view log) {
  if (log.size() <= kMaxToolLogBytes) return std::string(log);
  return std::string(Utf8Prefix(log, kMaxToolLogBytes)) + "\n...";
}

// A kernel runs many times in one evaluation, and prints the same lines in most runs.
std::string DistinctLines(std::string_view log) {
  std::set<std::string_view> seen;
  std::string lines;
  while (!log.empty() && lines.size() <= kMaxToolLogBytes) {
    const std::string_view line = log.substr(0, log.find('\n'));
    log.remove_prefix(std::min(line.size() + 1, log.size()));
    if (seen.insert(line).second) lines += fmt::format("\n{}", line);
  }
  return CutToolLog(lines);
}

std::string CorrectHeadline(const WantedEvaluation& wanted, const Correct& correct,
                            const std::string& comparison) {
  std::string text =
      wanted.only_case == 0 ? "correct" : fmt::format("passes case {}", wanted.only_case);
  if (correct.speedup <= 0) return text;
  if (!comparison.empty()) text += ": " + comparison + "\nagainst PyTorch";
  const double over_compile = SpeedupOver(correct, kCompileBaseline);
  const bool compile_is_faster = over_compile > 0 && over_compile < correct.speedup;
  const std::string_view baseline = compile_is_faster ? kCompileBaseline : "eager";
  text += fmt::format(": {:.3f}x the speed of {}",
                      compile_is_faster ? over_compile : correct.speedup, BaselineTitle(baseline));
  if (over_compile > 0) text += ", the faster baseline";
  if (const SpeedupRange range = RangeOver(correct, baseline); range.low > 0)
    text += fmt::format(" (95 % interval {:.3f} to {:.3f})", range.low, range.high);
  return text;
}

std::string FixedChargeText(const Measurement& timed) {
  return fmt::format("kernel {:.1f} + fixed charge {:.1f}", timed.candidate_us - timed.fixed_us,
                     timed.fixed_us);
}

std::string TimingLines(const Correct& correct) {
  std::string text;
  for (const Measurement& eager : MeasurementsAgainst(correct, "eager")) {
    const std::string parts = eager.fixed_us > 0 ? " (" + FixedChargeText(eager) + ")" : "";
    text +=
        fmt::format("\n{}{}: {:.1f} us{}, PyTorch {:.1f} us",
                    eager.timed_case.role == CaseRole::kHoldout ? "held-out " : "",
                    SizesText(eager.timed_case.dims), eager.candidate_us, parts, eager.baseline_us);
    for (const Measurement& compiled : MeasurementsAgainst(correct, kCompileBaseline))
      if (compiled.timed_case == eager.timed_case)
        text += fmt::format(", torch.compile {:.1f} us", compiled.baseline_us);
    if (eager.floor_us > 0) text += fmt::format(", roofline bound {:.1f} us", eager.floor_us);
  }
  for (const MissingBaseline& missing : correct.missing)
    text += fmt::format("\n{} was not timed: {}", BaselineTitle(missing.baseline), missing.why);
  return text;
}

std::string CorrectLines(const WantedEvaluation& wanted, const Outcome& outcome,
                         const std::string& comparison) {
  const Correct timed = std::get<Correct>(WithTimingsAtAnySizes(outcome));
  std::string text = CorrectHeadline(wanted, timed, comparison);
  if (const ResizedCases* resized = ResizedTimings(outcome)) text += UnrankedClause(*resized);
  text += TimingLines(timed);
  if (const std::string note = ResizedNote(outcome); !note.empty()) text += "\nnote: " + note;
  return text;
}

std::string RegionLines(const Region& region) {
  const std::string from = fmt::format("\nfrom [{}] on\n", fmt::join(region.first, ", "));
  const auto exactly = [&](const auto& got, const auto& expected) {
    return fmt::format("{}got: {}\nexpected: {}", from, fmt::join(got, " "),
                       fmt::join(expected, " "));
  };
  if (!region.got_integers.empty()) return exactly(region.got_integers, region.expected_integers);
  if (!region.got_unsigned.empty()) return exactly(region.got_unsigned, region.expected_unsigned);
  return fmt::format("{}got: {:.6g}\nexpected: {:.6g}", from, fmt::join(region.got, " "),
                     fmt::join(region.expected, " "));
}

std::string MismatchLines(const WantedEvaluation& wanted, const WrongOutputReport& report) {
  std::string text;
  if (!report.worst_index.empty() && report.worst_index != report.first_index &&
      !report.expected_integer && !report.expected_unsigned)
    text +=
        fmt::format("\nworst at [{}]: expected {:.7g}, got {:.7g}",
                    fmt::join(report.worst_index, ", "), report.worst_expected, report.worst_got);
  if (report.region) return text + RegionLines(*report.region);
  if (!wanted.look.empty())
    text +=
        fmt::format("\nThe output has no element [{}] in this case.", fmt::join(wanted.look, ", "));
  return text;
}

// Returns what Describe leaves out about a failure.
std::string FailureLines(const WantedEvaluation& wanted, const Evaluation& evaluation) {
  const Outcome& outcome = evaluation.outcome;
  std::string text;
  if (const auto* wrong = std::get_if<WrongOutput>(&outcome))
    return MismatchLines(wanted, wrong->report);
  if (const auto* fault = std::get_if<DeviceFault>(&outcome))
    if (const size_t rest = fault->code.find('\n'); rest != std::string::npos)
      text += CutToolLog(fault->code.substr(rest));
  if (std::holds_alternative<Timeout>(outcome))
    text += "\nThe kernel hangs, or it is over 20 times slower than PyTorch.";
  if (std::holds_alternative<Nondeterministic>(outcome))
    text += "\nLook for a race, a floating-point atomic, or a read of memory that was not written.";
  if (HasKind(outcome, InfrastructureKind::kUnsupported))
    return "\nThe evaluator cannot judge this code, so write it in another way.";
  if (IsInfrastructure(outcome))
    return text + "\nThe evaluator failed, and the kernel has no verdict. Try it again.";
  if (const auto& trial = evaluation.failed_on)
    text += fmt::format(
        "\nIt failed on {}{}.", SizesText(trial->judged_case.dims),
        trial->arrangement.empty() ? "" : ", with inputs " + InputPattern(trial->arrangement));
  return text;
}

std::string CompilationText(const Evaluation& evaluation) {
  std::string text = "it compiles";
  for (const KernelInfo& kernel : evaluation.kernels)
    if (kernel.registers >= 0)
      text += fmt::format("\n{}: {} registers, {} bytes spilled, {} bytes of shared memory",
                          kernel.name, kernel.registers, kernel.spill_bytes,
                          kernel.static_shared_bytes);
  return text + (evaluation.log.empty() ? "" : "\n" + CutToolLog(evaluation.log));
}

}  // namespace

std::string ToolResultText(const WantedEvaluation& wanted, const Evaluation& evaluation,
                           const std::string& comparison) {
  const Outcome& outcome = evaluation.outcome;
  const auto* correct = std::get_if<Correct>(&outcome);
  if (wanted.query != TaskQuery::kNone) {
    const auto* rejected = std::get_if<Rejected>(&outcome);
    if (rejected != nullptr) return rejected->why;
    return correct != nullptr ? evaluation.log : Describe(outcome);
  }
  if (const auto* error = std::get_if<CompileError>(&outcome))
    return "compile_error:\n" + CutToolLog(error->log);
  if (wanted.compile_only && correct != nullptr) return CompilationText(evaluation);

  std::string text = correct != nullptr ? CorrectLines(wanted, outcome, comparison)
                                        : Describe(outcome) + FailureLines(wanted, evaluation);
  if (evaluation.operator_time_share > 0 && !evaluation.profile)
    text +=
        fmt::format("\nPyTorch's operators take {:.0f} % of the time: {}",
                    100 * evaluation.operator_time_share, fmt::join(evaluation.operators, ", "));
  if (const std::string advice = SpeedAdvice(evaluation); !advice.empty()) text += "\n" + advice;
  if (std::string profile = ProfileText(evaluation); !profile.empty()) {
    profile.pop_back();
    text += "\n" + profile;
  }
  if (!evaluation.log.empty())
    text +=
        "\nwarnings and printed output, without repeated lines:" + DistinctLines(evaluation.log);
  return text;
}

}  // namespace warpsmith
