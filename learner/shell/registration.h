// The learner's registration with the coordinator, and its heartbeats.
#pragma once

#include <optional>
#include <vector>

#include "common/net/transport.h"
#include "learner/shell/learner_options.h"
#include "learner/shell/learner_run.h"

namespace warpsmith {

class LearnerRegistration {
 public:
  // The references must outlive the object.
  LearnerRegistration(const LearnerOptions& options, Transport& transport, const Clock& clock)
      : options_(options), transport_(transport), clock_(clock) {}

  [[nodiscard]] bool registered() const { return registered_; }
  // The last welcome remains while the learner registers again.
  [[nodiscard]] const std::optional<WelcomeLearner>& welcome() const { return welcome_; }

  // Returns kInvalidInput if the store was restored since the learner chose its checkpoints.
  [[nodiscard]] Status OnWelcome(const WelcomeLearner& message);
  void RegisterAgain();
  // Sends the registration or a heartbeat, if one is due.
  void SendDue(const std::vector<LearnerRunState>& found, const LearnerRuns& runs);
  // Returns whether the message was queued.
  bool Say(const LearnerMessage& message);

 private:
  void Register(const std::vector<LearnerRunState>& found, const LearnerRuns& runs);

  const LearnerOptions& options_;
  Transport& transport_;
  const Clock& clock_;
  std::optional<WelcomeLearner> welcome_;
  bool registered_ = false;
  TimePoint next_register_{};
  TimePoint next_heartbeat_{};
};

}  // namespace warpsmith
