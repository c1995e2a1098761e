#include "worker/core/policy_desk.h"

#include <utility>

#include "common/base/check.h"

namespace warpsmith {

void PolicyDesk::MoveAsked(TimePoint now, uint64_t id, JobId job) {
  CHECK(of_job_.emplace(job, id).second, "one question an episode at a time");
  moves_[id] = {job, now};
}

void PolicyDesk::LoadAsked(TimePoint now, const LoadWeights& load) {
  CHECK(!load_, "one load at a time");
  load_ = load;
  load_since_ = now;
}

std::optional<JobId> PolicyDesk::MoveProgressed(TimePoint now, uint64_t id) {
  const auto open = moves_.find(id);
  if (open == moves_.end()) return std::nullopt;
  open->second.since = now;
  return open->second.job;
}

std::optional<JobId> PolicyDesk::TakeMove(uint64_t id) {
  const auto open = moves_.extract(id);
  if (open.empty()) return std::nullopt;
  of_job_.erase(open.mapped().job);
  return open.mapped().job;
}

std::optional<LoadWeights> PolicyDesk::TakeLoad(uint64_t id) {
  if (!load_ || load_->id != id) return std::nullopt;
  return std::exchange(load_, std::nullopt);
}

std::vector<JobId> PolicyDesk::TakeLostMoves() {
  std::vector<JobId> lost;
  for (const auto& [job, id] : std::exchange(of_job_, {})) lost.push_back(job);
  moves_.clear();
  return lost;
}

std::optional<LoadWeights> PolicyDesk::TakeLostLoad() { return std::exchange(load_, std::nullopt); }

void PolicyDesk::Forget(JobId job) {
  const auto open = of_job_.extract(job);
  if (!open.empty()) moves_.erase(open.mapped());
}

std::optional<TimePoint> PolicyDesk::Since(JobId job, RunId run) const {
  if (const auto open = of_job_.find(job); open != of_job_.end())
    return moves_.at(open->second).since;
  if (load_ && load_->run == run) return load_since_;
  return std::nullopt;
}

}  // namespace warpsmith
