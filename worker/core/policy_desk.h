// What the policy is being asked: any number of moves, one an episode, and one load of weights.
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/base/clock.h"
#include "common/base/ids.h"
#include "schema/child.h"

namespace warpsmith {

class PolicyDesk {
 public:
  void MoveAsked(TimePoint now, uint64_t id, JobId job);
  void LoadAsked(TimePoint now, const LoadWeights& load);

  // Restarts the time for which the question stands, and returns its job if it is still open.
  [[nodiscard]] std::optional<JobId> MoveProgressed(TimePoint now, uint64_t id);

  // Whose question this answers; it is no longer open. Nothing: the answer is to none of these.
  std::optional<JobId> TakeMove(uint64_t id);
  std::optional<LoadWeights> TakeLoad(uint64_t id);
  // Whatever was open is lost with the policy.
  std::vector<JobId> TakeLostMoves();
  std::optional<LoadWeights> TakeLostLoad();
  // The job is gone; a late answer to its question is nobody's.
  void Forget(JobId job);

  const std::optional<LoadWeights>& loading() const { return load_; }
  bool idle() const { return moves_.empty() && !load_; }
  // Since when a question of the job, or a load of its run's weights, stands.
  std::optional<TimePoint> Since(JobId job, RunId run) const;

 private:
  struct OpenMove {
    JobId job;
    TimePoint since{};
  };
  std::map<uint64_t, OpenMove> moves_;
  std::map<JobId, uint64_t> of_job_;
  std::optional<LoadWeights> load_;
  TimePoint load_since_{};
};

}  // namespace warpsmith
