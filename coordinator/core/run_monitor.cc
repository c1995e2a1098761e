#include "coordinator/core/run_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <span>
#include <string>
#include <vector>

#include "common/model/outcomes/outcome.h"
#include "coordinator/core/change_detector.h"

namespace warpsmith {
namespace {

// The newest spans are never merged, so each holds one step.
constexpr size_t kSingleStepSpans = 12;

struct AlarmRule {
  AlarmKind kind;
  GroupMoments RolloutSignals::*signal;
  ChangeRule change;
  size_t spans;  // The test covers so many of the newest ones.
  const char* title;
  const char* unit;
};

constexpr std::array kAlarmRules = {
    AlarmRule{.kind = AlarmKind::kCorrectnessCollapse,
              .signal = &RolloutSignals::correct,
              .change = {.falls = true, .factor = 0.5, .offset = -0.02},
              .spans = kMaxSignalSpans,
              .title = "correctness collapse",
              .unit = "of turns correct"},
    AlarmRule{.kind = AlarmKind::kEntropyCollapse,
              .signal = &RolloutSignals::entropy,
              .change = {.scale = SignalScale::kPositive, .falls = true, .factor = 0.25},
              .spans = kSingleStepSpans,
              .title = "entropy collapse",
              .unit = "nats per token"},
    AlarmRule{.kind = AlarmKind::kRisingTruncation,
              .signal = &RolloutSignals::cut_off,
              .change = {.offset = 0.1},
              .spans = kMaxSignalSpans,
              .title = "rising truncation",
              .unit = "of turns cut off"},
    AlarmRule{.kind = AlarmKind::kRisingCheats,
              .signal = &RolloutSignals::cheats,
              .change = {.offset = 0.05},
              .spans = kMaxSignalSpans,
              .title = "rising cheats",
              .unit = "of turns caught cheating"}};

bool ArePossibleSignals(const RolloutSignals& signals) {
  return std::ranges::all_of(kAlarmRules, [&](const AlarmRule& rule) {
    const GroupMoments& moments = signals.*rule.signal;
    return moments.groups >= 0 && moments.groups <= std::numeric_limits<int32_t>::max() &&
           std::isfinite(moments.sum) && std::isfinite(moments.sum_of_squares);
  });
}

RecentStep RecentStepOf(uint64_t step, const StepRollouts& rollouts) {
  const RolloutSlice& all = rollouts.all;
  const auto share = [&](const Outcome& outcome) {
    const auto found = all.outcomes.find(OutcomeName(outcome));
    return found == all.outcomes.end() ? 0 : found->second;
  };
  const double unmasked = 1 - share(Infrastructure{});
  return {.step = step,
          .turns = static_cast<int32_t>(std::lround(unmasked * all.turns)),
          .correct = unmasked > 0 ? share(Correct{}) / unmasked : 0,
          .cheats = all.cheats,
          .cut_off = all.cut_off,
          .groups_without_gradient = all.groups_without_gradient,
          .reward = all.reward,
          .reply_tokens = all.reply_tokens,
          .entropy = MeanOfGroups(rollouts.signals.entropy)};
}

// Merges the two neighbours that are shortest for their age.
void MergeTwoSpans(std::vector<SignalSpan>& spans) {
  const auto length_over_age = [&](size_t i) {
    return static_cast<double>(spans[i + 1].last_step - spans[i].first_step + 1) /
           static_cast<double>(spans.back().last_step - spans[i + 1].last_step);
  };
  size_t best = 0;
  for (size_t i = 1; i + 1 + kSingleStepSpans < spans.size(); ++i)
    if (length_over_age(i) < length_over_age(best)) best = i;
  spans[best].last_step = spans[best + 1].last_step;
  for (const AlarmRule& rule : kAlarmRules)
    spans[best].signals.*rule.signal += spans[best + 1].signals.*rule.signal;
  spans.erase(spans.begin() + static_cast<ptrdiff_t>(best) + 1);
}

std::string AlarmMessage(const AlarmRule& rule, const RunAlarm& alarm) {
  const auto value = [&](double mean) {
    return rule.change.scale == SignalScale::kShare ? fmt::format("{:.0f}%", 100 * mean)
                                                    : fmt::format("{:.3g}", mean);
  };
  if (alarm.ended_step != 0)
    return fmt::format("{} from step {}, recovered by step {}", rule.title, alarm.since_step,
                       alarm.ended_step);
  return fmt::format("{} since step {}: {} {}, {} before", rule.title, alarm.since_step,
                     value(alarm.now), rule.unit, value(alarm.before));
}

void FollowAlarm(const AlarmRule& rule, std::span<const SignalSpan> spans, RunAlarm& alarm) {
  GroupMoments recent;
  for (const SignalSpan& span : spans.last(std::min(spans.size(), kRecentSteps)))
    if (span.first_step >= alarm.since_step) recent += span.signals.*rule.signal;
  if (recent.groups == 0) return;
  alarm.now = MeanOfGroups(recent);
  if (!rule.change.IsBeyond(alarm.now, (alarm.before + rule.change.Bound(alarm.before)) / 2))
    alarm.ended_step = spans.back().last_step;
  alarm.message = AlarmMessage(rule, alarm);
}

// Returns an alarm for a change that began after the step `after`.
std::optional<RunAlarm> RaiseAlarm(const AlarmRule& rule, std::span<const SignalSpan> spans,
                                   uint64_t after) {
  spans = spans.last(std::min(spans.size(), rule.spans));
  std::vector<GroupMoments> series;
  size_t earliest = 0;
  for (const SignalSpan& span : spans) {
    series.push_back(span.signals.*rule.signal);
    if (span.first_step <= after) ++earliest;
  }
  const std::optional<SignalChange> change = DetectChange(series, rule.change, earliest);
  if (!change) return std::nullopt;
  RunAlarm alarm{.kind = rule.kind,
                 .since_step = spans[change->first].first_step,
                 .raised_step = spans.back().last_step,
                 .before = change->before,
                 .now = change->after};
  alarm.message = AlarmMessage(rule, alarm);
  return alarm;
}

}  // namespace

bool MonitorStep(uint64_t step, const StepRollouts& rollouts, const RolloutSignals& signals,
                 RunMonitorState& state) {
  std::vector<SignalSpan>& spans = state.spans;
  if (!spans.empty() && step <= spans.back().last_step) return false;
  if (!ArePossibleSignals(rollouts.signals) || !ArePossibleSignals(signals)) return false;
  spans.push_back({.first_step = step, .last_step = step, .signals = signals});
  if (spans.size() > kMaxSignalSpans) MergeTwoSpans(spans);
  state.recent_steps.push_back(RecentStepOf(step, rollouts));
  if (state.recent_steps.size() > kRecentSteps)
    state.recent_steps.erase(state.recent_steps.begin());

  for (const AlarmRule& rule : kAlarmRules) {
    const auto last = std::ranges::find(state.alarms, rule.kind, &RunAlarm::kind);
    const bool has_one = last != state.alarms.end();
    if (has_one && last->ended_step == 0) {
      FollowAlarm(rule, spans, *last);
    } else if (auto alarm = RaiseAlarm(rule, spans, has_one ? last->ended_step : 0)) {
      if (has_one) state.alarms.erase(last);
      state.alarms.push_back(*std::move(alarm));
    }
  }
  return true;
}

bool RewindMonitor(uint64_t step, RunMonitorState& state) {
  if (std::erase_if(state.spans, [&](const SignalSpan& span) { return span.last_step > step; }) ==
      0)
    return false;
  std::erase_if(state.recent_steps, [&](const RecentStep& recent) { return recent.step > step; });
  // The next step raises an alarm again if its change is still there.
  std::erase_if(state.alarms, [&](const RunAlarm& alarm) {
    return std::max(alarm.raised_step, alarm.ended_step) > step;
  });
  return true;
}

}  // namespace warpsmith
