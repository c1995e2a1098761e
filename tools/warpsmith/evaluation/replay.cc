#include "tools/warpsmith/evaluation/replay.h"

#include <fmt/format.h>

#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/resized_cases.h"
#include "tools/warpsmith/evaluation/explain.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

const std::vector<Measurement>& MeasurementsOf(const Evaluation& evaluation) {
  static const std::vector<Measurement> kNone;
  if (const ResizedCases* resized = ResizedTimings(evaluation.outcome))
    return resized->measurements;
  const auto* correct = std::get_if<Correct>(&evaluation.outcome);
  return correct ? correct->measurements : kNone;
}

std::string Timing(const Measurement& m) {
  return fmt::format("{:.3f}x ({:.3f}-{:.3f})", m.speedup, m.speedup_low, m.speedup_high);
}

std::string TrialText(const Evaluation& evaluation) {
  return evaluation.failed_on ? CaseText(evaluation.failed_on->judged_case) : "";
}

}  // namespace

bool SameVerdict(const Evaluation& before, const Evaluation& again) {
  return OutcomeLabel(before.outcome) == OutcomeLabel(again.outcome) &&
         TrialText(before) == TrialText(again);
}

std::string Compare(const Evaluation& before, const Evaluation& again) {
  Table table({"", "before", "again", ""});
  const bool same = SameVerdict(before, again);
  table.Add({"verdict", OutcomeLabel(before.outcome), OutcomeLabel(again.outcome),
             same ? "same" : "different"});
  if (before.failed_on || again.failed_on)
    table.Add({"failed on", TrialText(before), TrialText(again), ""});
  for (const Measurement& m : MeasurementsOf(before))
    for (const Measurement& n : MeasurementsOf(again)) {
      if (m.timed_case != n.timed_case || m.baseline != n.baseline) continue;
      const bool meet = m.speedup_low <= n.speedup_high && n.speedup_low <= m.speedup_high;
      const std::string over = m.baseline == "eager" ? "" : " over " + m.baseline;
      table.Add({CaseText(m.timed_case) + over, Timing(m), Timing(n),
                 meet ? "the intervals overlap" : "the intervals do not overlap"});
    }
  std::string text = table.ToString();

  const auto was = WhatJudged(before.device), is = WhatJudged(again.device);
  std::string others;
  for (size_t i = 0; i < was.size(); ++i)
    if (was[i] != is[i])
      others += fmt::format("- different {}: {}, now {}\n", was[i].name, was[i].value, is[i].value);
  if (before.seed != again.seed)
    others += fmt::format("- different seed: {}, now {}\n",
                          before.seed == 0 ? "unknown" : std::to_string(before.seed),
                          again.seed == 0 ? "unknown" : std::to_string(again.seed));
  text += others.empty() ? "\nThe software, the kind of machine and the seed are the same.\n"
                         : "\nWhat differs:\n" + others;
  if (!same && (IsInfrastructure(before.outcome) || IsInfrastructure(again.outcome)))
    text += "One of the two evaluations has no verdict because of an infrastructure failure.\n";
  else if (!same && others.empty())
    text +=
        "The result depends on more than the inputs: look for a race or a read of uninitialized "
        "memory.\n";
  return Printable(std::move(text));
}

}  // namespace warpsmith
