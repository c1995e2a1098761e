// Ends leases, attempts, jobs and runs, and decides whether a failed job is retried.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "coordinator/core/cluster_state.h"
#include "coordinator/core/confirmations.h"
#include "coordinator/core/eligibility.h"
#include "coordinator/core/fleet_control.h"
#include "coordinator/core/outbox.h"
#include "coordinator/core/retention.h"
#include "coordinator/core/round_comparisons.h"
#include "coordinator/core/training_notifier.h"
#include "coordinator/core/wait_reasons.h"

namespace warpsmith {

class Lifecycle {
 public:
  Lifecycle(ClusterState& state, Outbox& outbox, const Eligibility& eligibility,
            const WaitReasons& waits, FleetControl& fleet, Retention& retention,
            TrainingNotifier& notifier, Confirmations& confirmations, RoundComparisons& comparisons)
      : state_(state),
        outbox_(outbox),
        eligibility_(eligibility),
        waits_(waits),
        fleet_(fleet),
        retention_(retention),
        notifier_(notifier),
        confirmations_(confirmations),
        comparisons_(comparisons) {}

  void TellCancelled(const Lease& lease);
  void CancelLease(const Job& job);
  // Releases the lease, so that its worker can take another job.
  void EndLease(JobId job);
  void FailAttempt(TimePoint now, Job& job, const std::string& why,
                   InfrastructureKind kind = InfrastructureKind::kWorkerLost);
  // Queues the job again without counting a failure.
  void HandBack(TimePoint now, Job& job);
  // Lets the learner start the run, or fails it, by the result of CheckStartRuns.
  void StartRunsChecked(TimePoint now, const RunStatus& verdict);
  // Applies a pause or its end to the learner and to the episodes that workers hold.
  void ApplyPause(TimePoint now, TrainingRun& run);

  void FinishJob(TimePoint now, Job& job);
  // Cancels an evaluation job.
  void CancelList(TimePoint now, Job& job, const std::string& why);
  // If `chosen` is not null, it selects the groups to cancel.
  void CancelEpisodes(TrainingRun& run, const std::string& why,
                      const std::function<bool(GroupId)>& chosen = nullptr);
  void GiveUpOverdueJobs(TimePoint now);
  // Counts and logs the task, unless it is known. The run then draws no group of it.
  void SetTaskAside(TrainingRun& run, const TaskId& task, SetAsideReason reason,
                    const std::string& why);
  // Sets the episode's task aside, and gives up all the run's episodes of that task.
  void GiveUpTask(TimePoint now, const Job& job, SetAsideReason reason, const std::string& why);

  // Moves the run to its next state if its work allows that.
  void SettleRun(TimePoint now, TrainingRun& run);
  // Ends an unfinished run, and cancels its queued and leased jobs.
  void AbandonRun(TimePoint now, TrainingRun& run, RunState state, const std::string& problem);
  // Fails a run that has too few usable replies or tasks to go on. Its results so far stay.
  void FailIfPointless(TimePoint now, TrainingRun& run);
  void KeepToLimits(TimePoint now, TrainingRun& run);
  // Settles all live runs, and retransmits their unanswered messages.
  void ReviewRuns(TimePoint now);
  std::optional<TimePoint> NextReview() const;

 private:
  void GiveUp(TimePoint now, Job& job, const std::string& why);
  // Ends a job that has no lease, and masks the evaluations that it lacks.
  void Mask(TimePoint now, Job& job);
  // Handles the run's tasks and episodes that need a part which no worker has.
  void ReviewParts(TimePoint now, TrainingRun& run);
  // Gives up one candidate that failed while it ran alone. The job's other candidates continue.
  void Quarantine(TimePoint now, Job& job, uint32_t index, const std::string& why);
  void SendVerdict(TimePoint now, const WeightsValidated& verdict);
  // Does nothing for a job that is not a run's confirmation or comparison.
  void FinalistEnded(TimePoint now, const Job& job);
  void EndRun(TimePoint now, TrainingRun& run, RunState state, const std::string& problem);

  ClusterState& state_;
  Outbox& outbox_;
  const Eligibility& eligibility_;
  const WaitReasons& waits_;
  FleetControl& fleet_;
  Retention& retention_;
  TrainingNotifier& notifier_;
  Confirmations& confirmations_;
  RoundComparisons& comparisons_;

  TimePoint look_at_runs_{};
};

}  // namespace warpsmith
