// Decides which worker may take which job, and whether a run's training is finished. It only reads
// the state, so the dispatcher and the explanations of waits apply the same rules.
#pragma once

#include <optional>
#include <utility>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/credit.h"

namespace warpsmith {

class Eligibility {
 public:
  explicit Eligibility(const ClusterState& state) : state_(state) {}

  bool HasRoom(const Worker& worker, Credit credit) const;
  // Returns whether the worker has an urgent credit left and the job may use it.
  bool HasUrgentRoom(const Worker& worker, const Job& job) const;
  [[nodiscard]] bool HasSamplingRoom(const Worker& worker, const TrainingRun& run) const;
  // Returns the class of credit for a job that the worker already holds.
  [[nodiscard]] Credit CreditToAdopt(const Worker& worker, const Job& job) const;
  std::optional<DeviceKind> KindFor(const TrainingRun& run) const;
  static std::optional<DeviceKind> KindFor(const Needs& needs, const Worker& worker);
  // Returns whether the worker has weights that are new enough for the run, or may wait for them.
  bool FreshEnough(TimePoint now, const Worker& worker, const TrainingRun& run) const;
  bool MayTry(TimePoint now, const Worker& worker, const Job& job, DeviceKind kind) const;
  // Returns what an evaluation job needs of this worker's devices, or nothing if another worker has
  // a better device for it.
  std::optional<DeviceWish> WishOf(TimePoint now, const Worker& worker, const Job& job,
                                   DeviceKind kind) const;
  // Returns how many workers could serve the run, and how many of them refuse it or its weights.
  std::pair<size_t, size_t> Refusals(const TrainingRun& run) const;
  // A single refusal may come from one worker's setup. The run fails only if all refuse.
  bool AllRefuse(const TrainingRun& run) const;
  bool TrainedToTheEnd(TimePoint now, const TrainingRun& run) const;

 private:
  bool HoldsSuspect(const Worker& worker) const;

  const ClusterState& state_;
};

}  // namespace warpsmith
