// Pulls announced weights, has the policy load them, and reports the version in use.
#pragma once

#include "worker/core/worker_outbox.h"
#include "worker/core/worker_state.h"

namespace warpsmith {

class WeightsLoader {
 public:
  WeightsLoader(WorkerState& state, WorkerOutbox& outbox) : state_(state), outbox_(outbox) {}

  void On(const WeightsAnnouncement& announcement);
  void On(const WeightsComing&);
  void On(const WeightsPulled& event);
  void On(const WeightsPullFailed& event);
  void On(const WeightsLoaded& reply);
  // Reports that the policy cannot load these weights.
  void Refuse(const LoadWeights& load);
  void PollLoad();
  void PollPulls();

 private:
  void SendRefused(RunId run);

  WorkerState& state_;
  WorkerOutbox& outbox_;
};

}  // namespace warpsmith
