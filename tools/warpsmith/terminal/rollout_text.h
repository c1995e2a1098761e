// Shows the rollouts of a run's recent steps, and its alarms.
#pragma once

#include <string>

#include "schema/client.h"

namespace warpsmith {

// Returns a text such as "step 12: pass 3%, cheats 52%". It omits other shares that are 0.
[[nodiscard]] std::string RecentStepText(const RecentStep& step);

// Returns the messages of the run's active alarms on one line, or "".
[[nodiscard]] std::string ActiveAlarmsText(const RunStatus& status);

// Returns indented lines with the run's cheats, its recent steps and its alarms, or nothing.
[[nodiscard]] std::string RolloutSummary(const RunStatus& status);

// Returns a table of a step's rollouts, in all, by suite and by turn.
[[nodiscard]] std::string StepRolloutsText(const StepRollouts& rollouts);

}  // namespace warpsmith
