#include "worker/core/job_lifecycle.h"

#include <utility>

namespace warpsmith {

void JobLifecycle::On(const CancelJob& cancel) {
  WorkerJob* job = state_.Find(cancel.job);
  if (job && !cancel.why.empty()) outbox_.LogJob("result_refused", *job, cancel.why);
  if (job && job->fence == cancel.fence) Drop(cancel.job, "cancelled");
}

void JobLifecycle::On(const AckSteps& ack) {
  WorkerJob* job = state_.Find(ack.job);
  if (!job || !job->episode()) return;
  job->episode()->log.Acknowledge(state_.now, ack);
  Retire(ack.job);
}

void JobLifecycle::On(const AckEvaluation& ack) {
  for (uint32_t i = 0; i <= ack.following; ++i)
    if (state_.spool.Acknowledge({ack.job, ack.index + i})) Retire(ack.job);
}

void JobLifecycle::Close(WorkerJob& job) {
  state_.desk.Forget(job.id);
  EpisodeWork* work = job.episode();
  if (!work || !work->open) return;
  work->open = false;
  outbox_.Ask(CloseEpisode{job.id.value()});
}

void JobLifecycle::Drop(JobId id, const std::string& why) {
  WorkerJob* job = state_.Find(id);
  if (!job) return;
  if (!job->Finished()) outbox_.LogJob("job_dropped", *job, why);
  Close(*job);
  state_.Erase(id);
}

void JobLifecycle::FailJob(JobId id, InfrastructureKind kind, const std::string& detail,
                           bool policy_refuses) {
  GiveAway(id, {.kind = kind, .detail = detail, .policy_refuses = policy_refuses});
}

void JobLifecycle::HandBack(JobId id) {
  GiveAway(
      id,
      {.kind = InfrastructureKind::kWorkerLost, .detail = "the worker stops", .handed_back = true});
}

void JobLifecycle::GiveAway(JobId id, JobFailed message) {
  WorkerJob* job = state_.Find(id);
  if (!job) return;
  // What it finished goes out before the word that it failed.
  results_.FlushResults();
  results_.FlushSteps(*job);
  const bool blameless = message.handed_back || message.recalled;
  outbox_.LogJob(blameless ? "job_handed_back" : "job_failed", *job, message.detail);
  message.job = id;
  message.fence = job->fence;
  outbox_.Send(std::move(message));
  Drop(id, "failed");
}

void JobLifecycle::Retire(JobId id) {
  WorkerJob* job = state_.Find(id);
  if (!job || !job->Finished()) return;
  const EpisodeWork* work = job->episode();
  if (work ? work->log.settled() : !state_.spool.Has(id)) state_.Erase(id);
}

}  // namespace warpsmith
