// The state that the parts of the worker's core share.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "worker/core/agenda.h"
#include "worker/core/coordinator_link.h"
#include "worker/core/lane_board.h"
#include "worker/core/policy_desk.h"
#include "worker/core/worker_core.h"
#include "worker/core/worker_job.h"
#include "worker/core/worker_spool.h"
#include "worker/core/worker_weights.h"

namespace warpsmith {

struct WorkerState {
  explicit WorkerState(WorkerCoreOptions given)
      : options(std::move(given)),
        link(options.register_retry),
        spool(options.resend_after, options.resend_burst),
        weights(options.weights_retry, options.runs_remembered) {}

  // Returns whether new work must not start.
  [[nodiscard]] bool Draining() const { return drain_deadline.has_value(); }
  [[nodiscard]] size_t Unacknowledged() const { return spool.size() + unsettled; }
  [[nodiscard]] bool SpoolFull() const { return Unacknowledged() >= options.spool_limit; }

  // Returns the job or null, and marks it for the polls of this step.
  WorkerJob* Find(JobId id);
  void TouchAll();
  void Erase(JobId id);
  [[nodiscard]] bool HoldsUnfinished() const;
  [[nodiscard]] Duration RenewInterval() const;

  WorkerCoreOptions options;
  TimePoint now{};
  CoordinatorLink link;
  std::map<JobId, WorkerJob> jobs;
  Agenda agenda;  // A part that changes a job, or what the job waits for, marks it here.
  std::set<JobId> under_way;  // These were unfinished after the last step, or were assigned since.
  // These are the most recently erased episodes, whose assignments may still arrive as duplicates.
  std::deque<std::pair<JobId, Fence>> erased_episodes;
  std::set<JobId> for_policy;  // These episodes may be waiting for the policy.
  LaneBoard lanes;
  PolicyDesk desk;
  uint64_t last_id = 0;  // Evaluations and requests to the policy share this counter.
  ResultSpool spool;
  WeightsBook weights;
  int64_t wall_clock_ms = 0;  // Records take the time of the last reply of a device or the policy.
  size_t unsettled = 0;       // This counts unacknowledged steps and episode ends.
  std::optional<TimePoint> drain_deadline;
};

}  // namespace warpsmith
