#include "tools/warpsmith/workspace/opponent.h"

#include <fmt/format.h>

#include <vector>

#include "common/episode/tool_text.h"
#include "common/model/outcomes/baselines.h"
#include "common/model/outcomes/outcome.h"
#include "common/model/outcomes/profile_text.h"
#include "common/runtime/files.h"
#include "common/serving/core/reply_json.h"
#include "tools/warpsmith/evaluation/versus.h"
#include "tools/warpsmith/terminal/headline.h"

namespace warpsmith {
namespace {

std::optional<Versus> VersusOpponent(const Opponent& opponent, const Evaluation& of_opponent,
                                     const Evaluation& evaluation) {
  if (opponent.is_kernel()) {
    std::optional<Versus> versus = Compared(of_opponent, evaluation);
    // An agent could otherwise measure the unchanged kernel until noise lets it win.
    if (versus && of_opponent.candidate_hash == evaluation.candidate_hash)
      versus->comparison = Comparison::kTie;
    return versus;
  }
  const Correct* timed = TimedOf(evaluation);
  const double speedup = timed != nullptr ? SpeedupOver(*timed, opponent.runs) : 0;
  if (speedup <= 0) return std::nullopt;
  const SpeedupRange range = RangeOver(*timed, opponent.runs);
  const std::string shared = Together(MeasurementsAgainst(*timed, opponent.runs));
  return Versus{speedup, range.low, range.high,
                ParseWord<Comparison>(shared).value_or(Comparison::kTie)};
}

}  // namespace

std::optional<Opponent> OpponentInReport(const std::filesystem::path& folder, const TaskId& task) {
  const Json report = ParseServerJson(ReadFile(folder / "report.json").value_or(""));
  const Json* tasks = Member(report, "tasks", Json::value_t::object);
  const Json* found =
      tasks != nullptr ? Member(*tasks, task.value().c_str(), Json::value_t::object) : nullptr;
  if (found == nullptr) return std::nullopt;
  Opponent opponent{.runs = TextIn(*found, "runs"), .note = TextIn(*found, "note")};
  if (opponent.runs == "eager" || opponent.runs == kCompileBaseline) return opponent;
  const Json* kernels = Member(report, "kernels", Json::value_t::array);
  const auto index = static_cast<size_t>(CountIn(*found, "kernel"));
  if (!opponent.is_kernel() || kernels == nullptr || index >= kernels->size()) return std::nullopt;
  opponent.source = TextIn((*kernels)[index], "source");
  return opponent;
}

std::string OpponentTitle(const std::optional<Opponent>& opponent) {
  if (!opponent) return "";
  if (opponent->is_kernel()) return "the module's kernel";
  const std::string code = opponent->runs == kCompileBaseline ? "Inductor code" : "eager code";
  return opponent->note.empty() ? "the module's " + code : code + " without the module's kernels";
}

std::string OpponentTimeLines(const Evaluation& of_opponent) {
  const Correct* timed = TimedOf(of_opponent);
  if (timed == nullptr)
    return "\nThe module's kernel was not timed: " + Describe(of_opponent.outcome);
  std::string text;
  for (const Measurement& one : MeasurementsAgainst(*timed, "eager"))
    text += fmt::format("\n{}: the module's kernel {:.1f} us", SizesText(one.timed_case.dims),
                        one.candidate_us);
  return text;
}

OpponentTiming CompareWithOpponent(const Opponent& opponent, const Evaluation& of_opponent,
                                   const WantedEvaluation& wanted, const Evaluation& evaluation,
                                   ToolCall& call) {
  const std::string title = OpponentTitle(opponent);
  const std::optional<Versus> versus = VersusOpponent(opponent, of_opponent, evaluation);
  std::string text = "not compared with " + title + ", which has no timing on the same cases";
  if (versus)
    text = fmt::format("{:.3f}x the speed of {} (95 % interval {:.3f} to {:.3f}), {}",
                       versus->speedup, title, versus->low, versus->high,
                       versus->comparison == Comparison::kFaster   ? "which beats it"
                       : versus->comparison == Comparison::kSlower ? "which is slower"
                                                                   : "which is a tie");
  if (opponent.is_kernel()) text += OpponentTimeLines(of_opponent);
  call.result = ToolResultText(wanted, evaluation, text);
  return versus ? OpponentTiming{versus->speedup, versus->comparison} : OpponentTiming();
}

}  // namespace warpsmith
