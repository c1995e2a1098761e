#include "tools/warpsmith/terminal/rollout_text.h"

#include <fmt/format.h>

#include <sstream>
#include <utility>
#include <vector>

#include "common/model/runs/rollout_slices.h"
#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

// A single cheat among a thousand turns must not look like none.
std::string RolloutShareText(double share) {
  return share > 0 && share < 0.01 ? "<1%" : fmt::format("{:.0f}%", 100 * share);
}

std::string TurnSpreadText(const TurnSpread& spread, int decimals, bool with_range) {
  std::string text = fmt::format("{0:.{2}f} ± {1:.{2}f}", spread.mean, spread.deviation, decimals);
  if (with_range)
    text += fmt::format(" ({0:.{2}f} to {1:.{2}f})", spread.min, spread.max, decimals);
  return text;
}

std::string ReplyLengthText(const TurnSpread& tokens, bool with_range) {
  return tokens.max > 0 ? TurnSpreadText(tokens, 0, with_range) : "-";
}

}  // namespace

std::string RecentStepText(const RecentStep& step) {
  std::string text = fmt::format("step {}: pass {}", step.step, RolloutShareText(step.correct));
  if (step.cheats > 0) text += ", cheats " + RolloutShareText(step.cheats);
  if (step.cut_off > 0) text += ", cut off " + RolloutShareText(step.cut_off);
  return text;
}

std::string ActiveAlarmsText(const RunStatus& status) {
  std::string text;
  for (const RunAlarm& alarm : status.alarms)
    if (alarm.ended_step == 0) text += (text.empty() ? "alarm: " : "; ") + alarm.message;
  return text;
}

std::string RolloutSummary(const RunStatus& status) {
  std::string text;
  if (status.cheats > 0)
    text += fmt::format("  turns caught cheating: {}; see warpsmith samples {} --cheats\n",
                        status.cheats, status.run.value());
  Table table(
      {">step", ">pass", ">cheats", ">cut off", ">no gradient", ">reward", ">tokens", ">entropy"});
  for (const RecentStep& step : status.recent_steps)
    table.Add({std::to_string(step.step), RolloutShareText(step.correct),
               RolloutShareText(step.cheats), RolloutShareText(step.cut_off),
               RolloutShareText(step.groups_without_gradient),
               TurnSpreadText(step.reward, 2, false), ReplyLengthText(step.reply_tokens, false),
               step.reply_tokens.max > 0 ? fmt::format("{:.3f}", step.entropy) : "-"});
  std::istringstream rows(table.empty() ? "" : table.ToString());
  for (std::string row; std::getline(rows, row);) text += "  " + row + "\n";
  for (const RunAlarm& alarm : status.alarms)
    text +=
        fmt::format("  {}: {}\n", alarm.ended_step == 0 ? "alarm" : "past alarm", alarm.message);
  return text;
}

std::string StepRolloutsText(const StepRollouts& rollouts) {
  std::vector<std::string> headers = {"", ">turns"};
  for (const auto& [outcome, share] : rollouts.all.outcomes) headers.push_back(">" + outcome);
  headers.insert(headers.end(), {">cheats", ">cut off", ">no gradient", "reward", "tokens"});
  Table table(std::move(headers));
  const auto add = [&](std::string name, const RolloutSlice& slice) {
    std::vector<std::string> cells = {std::move(name), std::to_string(slice.turns)};
    for (const auto& [outcome, share] : rollouts.all.outcomes)
      cells.push_back(
          RolloutShareText(slice.outcomes.contains(outcome) ? slice.outcomes.at(outcome) : 0));
    cells.insert(cells.end(), {RolloutShareText(slice.cheats), RolloutShareText(slice.cut_off),
                               RolloutShareText(slice.groups_without_gradient),
                               TurnSpreadText(slice.reward, 2, true),
                               ReplyLengthText(slice.reply_tokens, true)});
    table.Add(std::move(cells));
  };
  add("all", rollouts.all);
  for (const RolloutSlice& slice : rollouts.by_suite)
    add(slice.suite.empty() ? "other suites" : "suite " + slice.suite, slice);
  for (const RolloutSlice& slice : rollouts.by_turn)
    add(fmt::format("turn {}{}", slice.turn + 1,
                    slice.turn + 1 == kMaxRolloutSlices ? " and later" : ""),
        slice);
  return Printable(table.ToString());
}

}  // namespace warpsmith
