#include "coordinator/shell/loop.h"

#include <algorithm>
#include <utility>

#include "common/runtime/log.h"

namespace warpsmith {

CoordinatorLoop::CoordinatorLoop(CoordinatorSettings settings, Snapshot snapshot,
                                 CoordinatorParts parts)
    : parts_(parts), core_(std::move(settings), std::move(snapshot), parts.clock.Now()) {}

void CoordinatorLoop::Turn(Duration patience) {
  if (const auto deadline = core_.NextDeadline(); deadline && !time_asked_) {
    const Duration left = *deadline - parts_.clock.Now();
    time_asked_ = left <= Duration{};
    if (time_asked_)
      parts_.port.AskTime();
    else
      patience = std::min(patience, left);
  }
  parts_.inbox.Take(mail_, patience);
  if (!mail_.events.empty()) Step();
  // Behind the step: an answer never overtakes what was stored before it.
  parts_.port.Send(std::exchange(mail_.answers, {}));
  // With a port that hangs it is no sign of life.
  if (parts_.metrics && !time_asked_)
    parts_.metrics->Turned(parts_.clock.Now(), core_, [&] { return parts_.port.counters(); });
}

void CoordinatorLoop::Step() {
  const TimePoint now = parts_.clock.Now();
  for (const Event& event : mail_.events) {
    if (std::holds_alternative<TimePassed>(event)) time_asked_ = false;
    if (parts_.metrics) parts_.metrics->See(now, event);
  }
  Effects effects = core_.Step(now, std::span(mail_.events));
  for (Effect& effect : effects) {
    if (parts_.metrics) parts_.metrics->See(now, effect);
    std::visit([&](auto& what) { Do(what); }, effect);
  }
  parts_.port.Send(std::move(effects));
  mail_.events.clear();
}

void CoordinatorLoop::Do(LogLine& effect) { Log(effect); }

}  // namespace warpsmith
