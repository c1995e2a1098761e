#include "tools/warpsmith/terminal/progress.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/model/episodes/trajectory.h"
#include "common/model/runs/discards.h"
#include "common/model/runs/policy_kind.h"
#include "common/model/runs/set_aside.h"
#include "tools/warpsmith/terminal/rollout_text.h"
#include "tools/warpsmith/terminal/sharing.h"
#include "tools/warpsmith/terminal/table.h"
#include "tools/warpsmith/terminal/throughput_text.h"
#include "tools/warpsmith/terminal/validation_text.h"

namespace warpsmith {
namespace {

std::string LossText(const SupervisedProgress& progress) {
  std::string text = fmt::format("loss {:.3f}", progress.loss);
  if (progress.held_out_loss > 0) text += fmt::format(", held out {:.3f}", progress.held_out_loss);
  return text;
}

std::string NoGradientText(const StepsWithoutGradient& steps) {
  if (steps.count == 1)
    return fmt::format("no gradient in step {}: {}", steps.last_step, steps.why);
  return fmt::format("no gradient in {} steps, last in step {}: {}", steps.count, steps.last_step,
                     steps.why);
}

}  // namespace

std::string ForPeople(Duration duration) {
  const auto s = std::chrono::duration_cast<std::chrono::seconds>(duration).count();
  if (s < 60) return fmt::format("{} s", s);
  if (s < 3600) return fmt::format("{} min {:02} s", s / 60, s % 60);
  return fmt::format("{} h {:02} min", s / 3600, s / 60 % 60);
}

bool HasEnded(RunState state) {
  return state == RunState::kComplete || state == RunState::kCancelled ||
         state == RunState::kFailed;
}

BudgetUse BudgetUseOf(const RunStatus& status) {
  if (status.conversations_trained)
    return {.done = *status.conversations_trained,
            .limit = status.budget_evaluations,
            .unit = "conversations"};
  if (status.budget_steps > 0)
    return {.done = std::min(static_cast<int64_t>(status.version.step), status.budget_steps),
            .limit = status.budget_steps,
            .unit = "steps"};
  return {.done = status.finished_evaluations,
          .limit = status.budget_evaluations,
          .unit = "evaluations"};
}

std::string ProgressLine::Text(const RunStatus& status, TimePoint now, size_t width) {
  const auto [done, limit, unit] = BudgetUseOf(status);
  const int64_t budget = std::max<int64_t>(limit, 1);
  const int64_t finished = std::min(done, budget);
  if (!begun_) {
    begun_ = true;
    since_ = now;
    finished_at_begin_ = finished;
    tokens_at_begin_ = status.spent.tokens;
  }

  constexpr int kBar = 20;
  const int filled = static_cast<int>(finished * kBar / budget);
  std::string line =
      fmt::format("[{}{}] {:3}%  {}/{} {}", std::string(filled, '#'),
                  std::string(kBar - filled, '-'), finished * 100 / budget, done, limit, unit);
  // The totals of a run that trains would hide what its policy does now.
  if (!status.recent_steps.empty()) {
    line += "  " + RecentStepText(status.recent_steps.back());
  } else if (const int64_t judged = status.judged_evaluations; judged > 0) {
    line += fmt::format("  pass {}%", status.correct_evaluations * 100 / judged);
    if (status.cheats > 0) line += fmt::format(", {} caught cheating", status.cheats);
  }
  if (const std::string alarms = ActiveAlarmsText(status); !alarms.empty()) line += "  " + alarms;
  if (status.supervised) line += "  " + LossText(*status.supervised);
  if (const std::string skipped = SkippedRowsText(status); !skipped.empty()) line += "  " + skipped;
  if (status.best_speedup > 0)
    line +=
        fmt::format("  best {:.2f}x {} {}", status.best_speedup,
                    status.best_is_confirmed ? "confirmed" : "screened", status.best_task.value());
  if (const int64_t tokens = status.spent.tokens - tokens_at_begin_; tokens > 0 && now > since_)
    line +=
        fmt::format("  {:.0f} tokens/s", static_cast<double>(tokens) /
                                             std::chrono::duration<double>(now - since_).count());
  const int64_t moved = finished - finished_at_begin_;
  if (status.state == RunState::kFinishing) {
    line += "  finishing";  // the problem says with what
  } else if (moved > 0 && now > since_) {
    const Duration left((now - since_).count() / moved * (budget - finished));
    line += "  " + ForPeople(left) + " left";
  }
  if (status.validation && status.validation->running) line += "  " + ValidationNote(status);
  if (status.device != "auto") line += "  on " + status.device;
  if (!status.problem.empty()) line += "  (" + status.problem + ")";
  if (!status.set_aside.empty()) line += "  set aside: " + ListSetAside(status.set_aside);
  if (status.steps_without_gradient.count > 0)
    line += "  " + NoGradientText(status.steps_without_gradient);
  return Printable(line.substr(0, width));
}

std::string SkippedRowsText(const RunStatus& status) {
  if (!status.supervised || !status.set_aside.empty()) return "";
  std::string text;
  for (const auto& [reason, rows] : status.supervised->skipped_rows)
    text += fmt::format("{} {} {}", text.empty() ? "skipped rows:" : ",", rows, reason);
  return text;
}

std::string SpentText(const RunStatus& status) {
  const Spending &spent = status.spent, &limits = status.limits;
  std::string text;
  const auto add = [&](auto value, auto limit, std::string_view what) {
    if (value == 0 && limit == 0) return;
    text += text.empty() ? "spent " : ", ";
    text +=
        limit > 0 ? fmt::format("{:.6g} of {:.6g}", value, limit) : fmt::format("{:.6g}", value);
    text += what;
  };
  add(static_cast<double>(spent.tokens), static_cast<double>(limits.tokens), " tokens");
  add(spent.cost, limits.cost, " on models");
  add(static_cast<double>(spent.calls), static_cast<double>(limits.calls), " tool calls");
  return text;
}

std::string Summary(const RunStatus& status, const std::optional<Headline>& headline) {
  const int64_t judged = status.judged_evaluations;
  std::string text = fmt::format("run {} ({}, policy {}, device {}): {}", status.run.value(),
                                 status.name, status.policy, status.device, ToString(status.state));
  if (!status.problem.empty()) text += ": " + status.problem;
  // The problem has only the first line of a wait, and a reward function's traceback follows that.
  for (const auto& wait : status.waits)
    if (const size_t end = wait.why.find('\n'); end != std::string::npos)
      text += wait.why.substr(end);
  if (const std::string claim = ClaimText(status.claim); !claim.empty())
    text += "\n  scheduling: " + claim;
  if (status.conversations_trained)
    text += fmt::format("\n  {} of {} conversations; policy version {}\n",
                        *status.conversations_trained, status.budget_evaluations,
                        ToString(status.version));
  else
    text += fmt::format(
        "\n  {} of {} {}, {} correct ({:.0f}%), {} masked as infrastructure\n",
        BudgetUseOf(status).done, BudgetUseOf(status).limit,
        status.budget_steps > 0 ? fmt::format("steps, {} evaluations", status.finished_evaluations)
                                : "evaluations",
        status.correct_evaluations, judged > 0 ? 100.0 * status.correct_evaluations / judged : 0.0,
        status.infrastructure_evaluations);
  if (const std::string skipped = SkippedRowsText(status); !skipped.empty())
    text += "  " + skipped + "; the learner's log names them\n";
  if (status.supervised) text += "  " + LossText(*status.supervised) + "\n";
  if (const std::string spent = SpentText(status); !spent.empty()) text += "  " + spent + "\n";
  if (status.cut_off_replies > 0)
    text += fmt::format("  replies cut off at the token limit: {}; raise policy.max_tokens\n",
                        status.cut_off_replies);
  if (status.shortened_prompts > 0)
    text += fmt::format("  prompts shortened to fit the context: {}; raise policy.context_tokens\n",
                        status.shortened_prompts);
  for (const SetAsideItems& items : status.set_aside)
    text += "  set aside: " + DescribeSetAside(items) + "\n";
  // A run of release 0.7 or earlier has this count and the skipped rows instead.
  if (status.skipped_samples > 0 && status.set_aside.empty())
    text += fmt::format("  replies not trained on, as they exceed the context or the memory: {}\n",
                        status.skipped_samples);
  if (status.trajectories_consumed > 0)
    text += fmt::format(
        "  {} trajectories trained, {} stale, {} dropped; policy version {}\n",
        status.trajectories_trained, status.trajectories_stale,
        status.trajectories_consumed - status.trajectories_trained - status.trajectories_stale,
        ToString(status.version));
  for (const std::string& line : DescribeDiscards(status.discards)) text += "  " + line + "\n";
  if (status.steps_without_gradient.count > 0)
    text += "  " + NoGradientText(status.steps_without_gradient) + "\n";
  text += RolloutSummary(status);
  text += ThroughputSummary(status);
  text += ValidationSummary(status);
  if (headline)
    text += fmt::format("  best: {:.3f}x confirmed on {} (95 % interval {:.3f} to {:.3f}, {})\n",
                        headline->speedup, headline->task.value(), headline->interval.low,
                        headline->interval.high, headline->comparison);
  else if (status.best_is_confirmed && status.best_speedup > 0)
    text += fmt::format("  best: {:.3f}x confirmed on {}\n", status.best_speedup,
                        status.best_task.value());
  else if (status.best_speedup > 0)
    text += fmt::format("  best: {:.3f}x screened on {} (not confirmed)\n", status.best_speedup,
                        status.best_task.value());
  if (status.state == RunState::kComplete && !status.conversations_trained)
    text += fmt::format("  kernels: warpsmith best {0}; charts: warpsmith report {0}\n",
                        status.run.value());
  if (status.state == RunState::kComplete && status.policy == kTrainedLlm)
    text += fmt::format("  weights: warpsmith export {}\n", status.run.value());
  if (status.ended_at_ms > status.started_at_ms)
    text += fmt::format("  took {}\n", ForPeople(std::chrono::milliseconds(status.ended_at_ms -
                                                                           status.started_at_ms)));
  return Printable(std::move(text));
}

}  // namespace warpsmith
