// Sends the coordinator a run's weights, checkpoints and state, and retransmits them until it
// responds.
#pragma once

#include <functional>
#include <string>

#include "learner/shell/learner_run.h"

namespace warpsmith {

struct RunReporter {
  void SendDue(LearnerRun& run) const;
  // Reports why the run waits, or that it no longer does.
  void ReportWait(LearnerRun& run) const;

  std::function<bool(const LearnerMessage&)> send;  // It returns whether the message was queued.
  const WelcomeLearner& welcome;
  const std::string& queue_problem;
  TimePoint now;
  Duration repeat;
};

}  // namespace warpsmith
