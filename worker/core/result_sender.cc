#include "worker/core/result_sender.h"

#include <optional>
#include <utility>

namespace warpsmith {

void ResultSender::FlushResults() {
  for (const JobId id : state_.agenda.touched()) {
    WorkerJob& job = state_.jobs.at(id);
    state_.unsettled -= std::exchange(job.unsettled, 0);
    FlushSteps(job);
    if (const EpisodeWork* work = job.episode())
      job.unsettled = work->log.end() - work->log.first() + (job.Finished() ? 1 : 0);
    state_.unsettled += job.unsettled;
  }
  if (!state_.link.registered()) return;
  for (const EvaluationResult& result : state_.spool.Due(state_.now)) outbox_.Send(result);
}

void ResultSender::FlushSteps(WorkerJob& job) {
  EpisodeWork* work = job.episode();
  if (!work || !state_.link.registered()) return;
  while (std::optional<StepsDone> steps = work->log.Due(state_.now)) {
    steps->job = job.id;
    steps->fence = job.fence;
    outbox_.Send(*std::move(steps));
  }
}

}  // namespace warpsmith
