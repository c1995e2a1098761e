#include "tools/warpsmith/terminal/validation_text.h"

#include <fmt/format.h>

namespace warpsmith {
namespace {

std::string RunningRoundText(const ValidationRound& round) {
  std::string text = fmt::format("validating step {}", round.version.step);
  if (round.episodes > 0)
    text += fmt::format(": {}/{} episodes", round.finished_episodes, round.episodes);
  return text;
}

}  // namespace

std::string RoundText(const ValidationRound& round) {
  if (round.evaluations == 0)
    return fmt::format("step {}: every evaluation was masked", round.version.step);
  std::string text = fmt::format(
      "step {}: correct {:.0f}%, fast_{:g} {:.0f}%, speed-up {}, reward {:.3f}", round.version.step,
      100 * round.correct_rate, round.fast_threshold, 100 * round.fast_p,
      round.timed_evaluations > 0 ? fmt::format("{:.2f}x", round.speedup) : "-", round.mean_reward);
  if (round.masked_evaluations > 0) text += fmt::format(", {} masked", round.masked_evaluations);
  return text;
}

std::string ValidationNote(const RunStatus& status) {
  if (!status.validation) return "";
  if (status.validation->running) return RunningRoundText(*status.validation->running);
  return status.validation->latest ? "validation at " + RoundText(*status.validation->latest) : "";
}

std::string ValidationSummary(const RunStatus& status) {
  if (!status.validation) return "";
  const auto& [first, latest, best, running] = *status.validation;
  std::string text;
  if (first && first != latest) text += "  validation at " + RoundText(*first) + "\n";
  if (latest) text += "  validation at " + RoundText(*latest) + "\n";
  if (best) text += "  best checkpoint at " + RoundText(*best) + "\n";
  if (running) text += "  " + RunningRoundText(*running) + "\n";
  return text.empty() ? "  validation: no round is complete\n" : text;
}

}  // namespace warpsmith
