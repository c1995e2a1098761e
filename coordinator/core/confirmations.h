// Confirms a run's best candidates, and passes confirmations on to the leaderboard.
#pragma once

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/outbox.h"

namespace warpsmith {

class Confirmations {
 public:
  Confirmations(ClusterState& state, Outbox& outbox) : state_(state), outbox_(outbox) {}

  // Returns whether all confirmations are done. If none is under way, it asks the store for more.
  bool FinalsThrough(TimePoint now, TrainingRun& run);
  // Queues the candidates that the store names. It returns the run, which the caller must settle,
  // or null if the answer is outdated.
  [[nodiscard]] TrainingRun* On(TimePoint now, StoreAnswered& event);
  // These two do nothing for a job that is not a run's confirmation.
  void FinalistJudged(const Job& job, const Evaluation& evaluation);
  void FinalistGivenUp(Job& job);
  // Accepts the result of any evaluation job, and records it if it qualifies for the leaderboard.
  void TellLeaderboard(TimePoint now, const Job& job, const EvaluationResult& result);

 private:
  void AddFinalist(TimePoint now, TrainingRun& run, const BestRow& best,
                   const std::string& candidate);

  ClusterState& state_;
  Outbox& outbox_;
};

}  // namespace warpsmith
