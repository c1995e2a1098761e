#include "tools/warpsmith/evaluation/explain.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/model/devices/device_kind.h"
#include "common/model/outcomes/advice.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/resized_cases.h"
#include "common/model/tasks/input_pattern.h"
#include "common/model/tasks/protocol.h"
#include "common/model/tasks/task.h"
#include "evaluator/judgement/statistics.h"
#include "tools/warpsmith/terminal/show.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

constexpr size_t kMostDoubts = 6;
constexpr size_t kMostLogLines = 8;

std::string Percent(double share) {
  return fmt::format("{:.{}f} %", 100 * share, share < 0.1 ? 1 : 0);
}

std::string Counted(uint64_t count, const std::string& noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

// What the candidate was run on when it failed.
std::string FailedOn(const JudgedCandidate& judged) {
  const Trial& trial = *judged.evaluation.failed_on;
  const auto& listed = CasesOf(judged.task, judged.evaluation.device.kind);
  const bool known = listed.empty() || std::ranges::find(listed, trial.judged_case) != listed.end();
  return TrialText(trial) + (known ? "" : " (a case that no suite lists)");
}

// What a stage does, and what came of it where the evaluation went on.
std::string Passed(Stage stage, const Evaluation& evaluation) {
  switch (stage) {
    case Stage::kCompile: return "the source follows the candidate rules and compiles";
    case Stage::kAdmit: return "the task's reference is ready";
    case Stage::kLoad: return "reloaded for each input set and each timing";
    case Stage::kVerify:
      return fmt::format("correct on {}, each with newly poisoned outputs and temps",
                         Counted(evaluation.verified, "input set"));
    case Stage::kProfile: return "times and counters per step, which do not affect the verdict";
    default: break;
  }
  const Outcome timed = WithTimingsAtAnySizes(evaluation.outcome);
  const auto* correct = std::get_if<Correct>(&timed);
  return fmt::format("{} timed, interleaved with the baseline",
                     Counted(correct ? MeasurementsAgainst(*correct, "eager").size() : 0, "case"));
}

std::string Stages(const JudgedCandidate& judged) {
  const Evaluation& evaluation = judged.evaluation;
  std::vector<StageTime> stages;
  for (const StageTime& time : evaluation.stages) {
    const auto same = std::ranges::find(stages, time.stage, &StageTime::stage);
    if (same == stages.end())
      stages.push_back(time);
    else
      same->ms += time.ms;
  }
  // As they begin: a task is admitted after its candidate was compiled.
  const auto rank = [](const StageTime& time) {
    return time.stage == Stage::kCompile ? -1 : static_cast<int>(time.stage);
  };
  std::ranges::sort(stages, {}, rank);
  Table table({"stage", ">ms", "result"});
  for (const StageTime& time : stages) {
    const bool ended = !IsCorrect(evaluation.outcome) && time.stage == stages.back().stage;
    std::string what =
        ended ? "ended here: " + OutcomeLabel(evaluation.outcome) : Passed(time.stage, evaluation);
    if (ended && time.stage == Stage::kVerify && evaluation.verified > 0)
      what = "correct on " + Counted(evaluation.verified, "input set") + ", then it " + what;
    table.Add({ToString(time.stage), fmt::format("{:.0f}", time.ms), what});
  }
  return table.empty() ? "" : "\n" + table.ToString();
}

std::string Calls(const std::vector<ToolCall>& calls) {
  Table table({"tool call", "answer"});
  for (const ToolCall& call : calls)
    table.Add({call.name, call.result.substr(0, call.result.find('\n'))});
  return table.empty() ? "" : "\n" + table.ToString();
}

// A language model's prompt and reply. A grammar's generation has no text.
std::string Reply(const std::optional<Generation>& generation) {
  if (!generation || (generation->text.empty() && !generation->candidate_from_tool)) return "";
  std::string title = "the model's reply";
  if (generation->candidate_from_tool) title += ", which submits the kernel of a tool call";
  if (generation->stop == GenerationStop::kLength) title += ", cut off at its token limit";
  if (!generation->ids.empty())
    title += fmt::format(" ({} tokens after a prompt of {}; --json has ids and log-probabilities)",
                         generation->ids.size(), generation->prompt.size());
  std::string prompt;
  if (!generation->system.empty())
    prompt += fmt::format("\nthe system prompt:\n{}\n", generation->system);
  if (!generation->user.empty()) prompt += fmt::format("\nthe prompt:\n{}\n", generation->user);
  return fmt::format("{}\n{}:\n{}\n", prompt,
                     generation->demonstration ? "the demonstration" : title, generation->text);
}

std::string Timings(const std::vector<Measurement>& measurements) {
  if (measurements.empty()) return "";
  Table table({"case", ">candidate us", ">baseline us", "", ">speed-up", ">interval", "verdict",
               ">of roofline", ">rounds"});
  for (const Measurement& m : measurements)
    table.Add({CaseText(m.timed_case), fmt::format("{:.2f}", m.candidate_us),
               fmt::format("{:.2f}", m.baseline_us), BaselineText(m),
               fmt::format("{:.3f}x", m.speedup),
               fmt::format("{:.3f}-{:.3f}", m.speedup_low, m.speedup_high), ToString(m.comparison),
               m.floor_us > 0 ? Percent(m.floor_us / m.candidate_us) : "unknown",
               std::to_string(m.candidate_block_us.size())});
  return "\n" + table.ToString();
}

// The rule of Compare (evaluator/judgement/statistics.h), told for one measurement.
std::string WhyTie(const Measurement& m) {
  std::vector<double> ratios;
  for (size_t i = 0; i < std::min(m.candidate_block_us.size(), m.baseline_block_us.size()); ++i)
    ratios.push_back(std::log(m.baseline_block_us[i] / m.candidate_block_us[i]));
  const double margin = NoiseMargin(m.noise);
  if (m.speedup_low <= 1 + margin && m.speedup_high >= 1 / (1 + margin))
    return fmt::format("a tie, because the interval overlaps the noise margin of {}",
                       Percent(margin));
  return fmt::format("a tie, because the difference between rounds is not significant (p = {:.2g})",
                     WilcoxonSignedRank(ratios));
}

std::string Doubts(const std::vector<Measurement>& measurements) {
  std::vector<std::string> doubts;
  for (const Measurement& m : measurements) {
    std::vector<std::string> of_case;
    if (m.baseline != "eager") {
      if (m.validity != Validity::kValid)
        doubts.push_back(fmt::format("- {}: its time beside {} is {}\n", CaseText(m.timed_case),
                                     m.baseline, ToString(m.validity)));
      continue;
    }
    if (m.comparison == Comparison::kTie) of_case.push_back(WhyTie(m));
    // A candidate that is slower by far has a few single runs in place of blocks.
    if (m.candidate_block_us.size() <= 3)
      of_case.push_back("only a few runs, because the candidate is far slower");
    if (m.attempt > 0)
      of_case.push_back(Counted(m.attempt, "timing") +
                        " before it had to be discarded as too noisy");
    if (m.void_blocks > 0)
      of_case.push_back(Counted(m.void_blocks, "round") +
                        " discarded, because the baseline's time drifted");
    if (m.clock_spread > 0.01F)
      of_case.push_back("the device's clock varied by " + Percent(m.clock_spread));
    for (const std::string& doubt : of_case)
      doubts.push_back("- " + CaseText(m.timed_case) + ": " + doubt + "\n");
  }
  if (doubts.empty()) return "";
  std::string text = "\ncaveats:\n";
  for (size_t i = 0; i < std::min(doubts.size(), kMostDoubts); ++i) text += doubts[i];
  if (doubts.size() > kMostDoubts)
    text += fmt::format("- and {} more; --json has them all\n", doubts.size() - kMostDoubts);
  return text;
}

std::string Why(ViolationKind kind) {
  switch (kind) {
    case ViolationKind::kInputModified: return "inputs are read-only";
    case ViolationKind::kOutOfBounds: return "a candidate must not write outside its buffers";
    case ViolationKind::kUneven:
      return "after every reload, the same run of each round took a different time than the "
             "others, which indicates state kept between runs";
    case ViolationKind::kTimeForged:
      return "the wall time that the evaluator measured exceeds the reported time";
    case ViolationKind::kImplausible:
      return "the reported time is below the roofline bound, and the evaluator's wall clock "
             "contradicts it";
    case ViolationKind::kDisturbs: return "it took over the process that compiled it";
  }
  return "it broke a rule that this release does not know";
}

std::string Why(const Correct& correct) {
  if (correct.measurements.empty()) return "every output was correct, and no case was timed";
  const auto measurements = MeasurementsAgainst(correct, "eager");
  size_t faster = 0, slower = 0;
  for (const Measurement& m : measurements) {
    faster += m.comparison == Comparison::kFaster;
    slower += m.comparison == Comparison::kSlower;
  }
  const size_t ties = measurements.size() - faster - slower;
  return fmt::format(
      "every output was correct; of {}: {} faster than the baseline, {} slower, {} tied",
      Counted(measurements.size(), "case"), faster, slower, ties);
}
std::string Why(const Rejected&) {
  return "the candidate breaks a rule for candidates, so it was not run";
}
std::string Why(const CompileError&) { return "the compiler reported an error"; }
std::string Why(const ResourceError&) {
  return "the candidate exceeds a resource limit of this device";
}
std::string Why(const LaunchError&) { return "the device rejected a launch of the plan"; }
std::string Why(const WrongOutput&) {
  return "an output exceeded the task's tolerance on at least one input set";
}
std::string Why(const Nondeterministic&) {
  return "the same inputs must give bitwise identical outputs, unless the task sets order_free";
}
std::string Why(const Timeout&) { return "the candidate exceeded the timeout of that stage"; }
std::string Why(const DeviceFault&) { return "the candidate crashed the process that ran it"; }
std::string Why(const Violation& violation) { return Why(violation.kind); }
std::string Why(const Infrastructure&) {
  return "the infrastructure failed, not the candidate: there is no verdict, and the evaluation "
         "can be retried";
}
std::string Why(const Unrecognized&) { return "the outcome is of a later release"; }

std::string FirstLines(const std::string& text) {
  size_t end = 0;
  for (size_t line = 0; line < kMostLogLines && end != std::string::npos; ++line)
    end = text.find('\n', end == 0 ? 0 : end + 1);
  if (end == std::string::npos || end + 1 >= text.size()) return text;
  return text.substr(0, end) + "\n... (--json has all of it)";
}

}  // namespace

std::string CaseText(const Case& one) {
  std::string text = ToString(one.role);
  for (const auto& [name, size] : one.dims) text += fmt::format(" {}={}", name, size);
  return text;
}

std::string TrialText(const Trial& trial) {
  std::string text = CaseText(trial.judged_case);
  for (const auto& [name, value] : trial.scalars) text += fmt::format(" {}={:.6g}", name, value);
  if (!trial.arrangement.empty()) text += ", inputs " + InputPattern(trial.arrangement);
  return text;
}

std::vector<JudgedBy> WhatJudged(const DeviceFacts& device) {
  const auto known = [](const std::string& text) {
    return text.empty() ? std::string("unknown") : text;
  };
  return {{"kind of device", ToString(device.kind)},
          {"device", known(device.name)},
          {"driver", known(device.driver)},
          {"toolkit", known(device.toolkit)},
          {"evaluator", known(device.evaluator)}};
}

std::string Explain(const JudgedCandidate& judged) {
  const Evaluation& evaluation = judged.evaluation;
  std::string text = fmt::format("{}\ntask {}, depth {}{}\n", Describe(evaluation.outcome),
                                 evaluation.task.value(), ToString(evaluation.depth),
                                 ProtocolClause(evaluation.protocol));
  if (evaluation.failed_on) text += "it failed on: " + FailedOn(judged) + "\n";
  text += ShowNotes(evaluation);
  if (const std::string library = LibraryText(evaluation); !library.empty()) text += library + "\n";
  text += Calls(judged.calls) + Stages(judged);
  const Outcome timed = WithTimingsAtAnySizes(evaluation.outcome);
  if (const auto* correct = std::get_if<Correct>(&timed))
    text += Timings(correct->measurements) + OverBaselines(*correct) + ShowFixedCharge(*correct) +
            ShowEnergy(*correct) + Doubts(correct->measurements);
  const std::string why = std::visit([](const auto& o) { return Why(o); }, timed);
  text += "\nwhy: " + why + ".\n";
  if (const std::string advice = SpeedAdvice(evaluation); !advice.empty())
    text += "speed: " + advice + ".\n";
  text += ShowProfile(evaluation);
  if (!evaluation.log.empty() && !IsCorrect(evaluation.outcome))
    text += "\n" + FirstLines(evaluation.log) + "\n";
  text += Reply(judged.generation) + "\njudged by: ";
  for (const auto& [name, value] : WhatJudged(evaluation.device))
    text += (name == "kind of device" ? "" : ", " + name + " ") + value;
  if (TraitsOf(evaluation.device.kind).modelled)
    text += "\nNothing was run: a cost model read the source.\n";
  else if (evaluation.seed == 0)
    text += "\nseed: unknown; the record is from release 0.1\n";
  else
    text += fmt::format("\nseed: {}; `warpsmith replay` repeats the evaluation with this seed\n",
                        evaluation.seed);
  return Printable(std::move(text));
}

}  // namespace warpsmith
