#include "worker/core/worker_drain.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace warpsmith {
namespace {

// How long a draining worker waits for acknowledgements after its last job.
constexpr Duration kLinger = std::chrono::seconds(3);

}  // namespace

void WorkerDrain::On(const Leave& leave) {
  if (state_.drain_deadline)
    outbox_.Send(Leaving{});  // it has not heard, or is in more of a hurry now
  Begin(leave.grace > Duration::zero() ? leave.grace : state_.options.drain_grace);
}

void WorkerDrain::On(const RecallJob& recall) {
  WorkerJob* job = state_.Find(recall.job);
  if (job == nullptr || job->fence != recall.fence || job->episode() == nullptr) return;
  job->recalled = true;
  recalled_.insert(job->id);
}

void WorkerDrain::ReturnRecalled() {
  std::erase_if(recalled_, [&](JobId id) {
    const auto found = state_.jobs.find(id);
    if (found == state_.jobs.end()) return true;
    const WorkerJob& job = found->second;
    if (!job.recalled || job.Finished()) return true;
    if (!Rests(job)) return false;
    lifecycle_.GiveAway(id, {.detail = "its run is paused", .recalled = true});
    return true;
  });
}

void WorkerDrain::Begin(Duration grace) {
  if (!state_.drain_deadline) {
    outbox_.Log("draining", {{"jobs", std::to_string(state_.jobs.size())}});
    outbox_.Send(Leaving{});
  }
  TimePoint deadline = state_.now + grace;
  state_.drain_deadline =
      state_.drain_deadline ? std::min(*state_.drain_deadline, deadline) : deadline;
}

void WorkerDrain::Poll() {
  ReturnRecalled();
  if (!state_.drain_deadline) return;
  const bool late = state_.now >= *state_.drain_deadline;
  std::vector<JobId> unfinished;
  for (const auto& [id, job] : state_.jobs) {
    if (!job.Finished() && (late || Rests(job))) unfinished.push_back(id);
  }
  for (JobId id : unfinished) lifecycle_.HandBack(id);
  const size_t unacknowledged = state_.Unacknowledged();
  if (state_.HoldsUnfinished() ||
      (unacknowledged > 0 && state_.now < *state_.drain_deadline + kLinger))
    return;
  if (exit_after_drain_) return outbox_.End(exit_after_drain_->status, exit_after_drain_->why);
  outbox_.End(0, unacknowledged == 0 ? "drained"
                                     : "drained, unacknowledged=" + std::to_string(unacknowledged));
}

void WorkerDrain::Abort(std::string why) {
  exit_after_drain_ = Exit{3, std::move(why)};
  Begin(Duration::zero());
}

std::optional<TimePoint> WorkerDrain::NextDeadline() const {
  const std::optional<TimePoint>& deadline = state_.drain_deadline;
  return deadline && state_.now >= *deadline ? *deadline + kLinger : deadline;
}

bool WorkerDrain::Rests(const WorkerJob& job) const {
  if (state_.lanes.Has(job.id)) return false;
  const EpisodeWork* work = job.episode();
  if (!work) return !state_.spool.Has(job.id);
  return work->episode.state() != Episode::State::kMoving && work->log.first() == work->log.end();
}

}  // namespace warpsmith
