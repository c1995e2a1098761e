// Handles the learners' registrations, takeovers, weights and checkpoints.
#pragma once

#include <optional>
#include <string>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/lifecycle.h"
#include "coordinator/core/outbox.h"
#include "coordinator/core/peer_checks.h"
#include "coordinator/core/training_notifier.h"

namespace warpsmith {

class LearnerHandler {
 public:
  LearnerHandler(ClusterState& state, Outbox& outbox, const PeerChecks& checks,
                 TrainingNotifier& notifier, Lifecycle& lifecycle)
      : state_(state),
        outbox_(outbox),
        checks_(checks),
        notifier_(notifier),
        lifecycle_(lifecycle) {}

  void On(TimePoint now, LearnerSaid& event);
  void On(TimePoint now, LearnerGone& event);
  // Sends a client's request to the learner, whose reply goes back to the client. Returns a reply
  // only if no learner can answer.
  [[nodiscard]] std::optional<ClientReply> Relay(TimePoint now, const ClientAsked& asked,
                                                 TransferRequest request);
  // Continues the run from a checkpoint, and undoes the consumption of later trajectories.
  void ResumeRun(TrainingRun& run, const LearnerRunState& state);
  void ForkLine(TrainingRun& run, const PolicyVersion& from);
  void CancelAbandonedRound(TrainingRun& run);

 private:
  void OnRegisterLearner(TimePoint now, const std::string& peer, RegisterLearner message);
  // Refuses a learner whose checkpoints belong to another cluster, and then returns false.
  [[nodiscard]] bool IsOfThisCluster(const std::string& peer, const std::string& cluster);
  [[nodiscard]] ClusterFacts Facts() const;
  // Returns false while another learner is alive. This one then waits or is refused.
  bool MayLearn(TimePoint now, const std::string& peer);
  void TakeOver(TimePoint now, const std::string& peer);
  void TellAllRuns(TimePoint now);
  // Returns false if the run was trained and this learner has no checkpoint of it. The run then
  // waits for an operator's decision.
  bool HasCheckpointOf(const TrainingRun& run, const RegisterLearner& registration);
  void OnLearner(TimePoint now, RegisterLearner& message);
  void OnLearner(TimePoint now, AskCluster& message);
  void OnLearner(TimePoint now, Heartbeat& message);
  void OnLearner(TimePoint now, WeightsAnnouncement& message);
  void OnLearner(TimePoint now, CheckpointDurable& message);
  void OnLearner(TimePoint now, RunTrained& message);
  void OnLearner(TimePoint now, RunRefused& message);
  void OnLearner(TimePoint now, RunWaits& message);
  void OnLearner(TimePoint now, AskSteps& message);
  void OnLearner(TimePoint now, RelayedReply& message);
  void OnLearner(TimePoint now, Unrecognized& message);

  ClusterState& state_;
  Outbox& outbox_;
  const PeerChecks& checks_;
  TrainingNotifier& notifier_;
  Lifecycle& lifecycle_;
};

}  // namespace warpsmith
