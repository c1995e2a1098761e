#include "tools/warpsmith/terminal/sample_text.h"

#include <fmt/format.h>

#include <map>

#include "tools/warpsmith/terminal/table.h"

namespace warpsmith {
namespace {

std::string SampleOutcomeText(const SampleTurn& turn) {
  if (turn.outcome.empty()) return "-";
  return turn.outcome + (turn.cheated ? " (cheat)" : "") + (turn.cut_off ? " (cut off)" : "");
}

std::string SampleRewardText(const SampleTurn& turn) {
  const std::string own = turn.reward ? fmt::format("{:.3f}", *turn.reward) : "-";
  if (!turn.learner_reward || turn.learner_reward == turn.reward) return own;
  return fmt::format("{} (learner {:.3f})", own, *turn.learner_reward);
}

std::string SampleAdvantageText(const TrainingSample& sample, const SampleTurn& turn) {
  if (turn.advantage) return fmt::format("{:+.4g}", *turn.advantage);
  if (turn.use == TurnUse::kNoAdvantage) return "none";
  if (turn.use != TurnUse::kUnknown) return ToString(turn.use);
  // The learner reports no turn for an action of an agent, which no model has sampled.
  for (const SampleTurn& other : sample.turns)
    if (other.use != TurnUse::kUnknown) return "-";
  const bool consumed = sample.fate == SampleFate::kTrained || sample.fate == SampleFate::kUnknown;
  return consumed ? "unknown" : "-";
}

}  // namespace

std::string SampleTable(std::span<const TrainingSample> samples) {
  Table table(
      {">group", ">episode", "task", "fate", ">step", ">turn", "outcome", ">reward", ">advantage"});
  std::map<uint64_t, std::string> without_gradient;
  for (const TrainingSample& sample : samples) {
    const auto add = [&](const std::string& number, const SampleTurn& turn) {
      table.Add({std::to_string(sample.group.value()), std::to_string(sample.episode),
                 sample.task.value(), ToString(sample.fate),
                 sample.step ? std::to_string(*sample.step) : "-", number, SampleOutcomeText(turn),
                 SampleRewardText(turn), SampleAdvantageText(sample, turn)});
    };
    for (const SampleTurn& turn : sample.turns) add(std::to_string(turn.turn + 1), turn);
    if (sample.turns.empty()) add("-", {});
    if (sample.step && !sample.no_gradient.empty())
      without_gradient[*sample.step] = sample.no_gradient;
  }
  std::string text = table.ToString();
  for (const auto& [step, why] : without_gradient)
    text += fmt::format("step {} had no gradient: {}\n", step, why);
  return Printable(std::move(text));
}

std::string SampleConversation(const TrainingSample& sample) {
  std::string text;
  for (const SampleMessage& message : sample.messages)
    text += fmt::format("--- turn {}, {}\n{}{}", message.turn + 1, message.role, message.content,
                        message.content.ends_with('\n') ? "" : "\n");
  if (!sample.messages_problem.empty()) text += "--- " + sample.messages_problem + "\n";
  return SampleTable({&sample, 1}) + Printable(std::move(text));
}

}  // namespace warpsmith
