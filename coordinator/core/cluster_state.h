// The tables that several parts of the coordinator's core share. State that only one part needs
// belongs to that part.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "coordinator/core/device_model_pins.h"
#include "coordinator/core/event.h"
#include "coordinator/core/gpu_time.h"
#include "coordinator/core/jobs.h"
#include "coordinator/core/learner.h"
#include "coordinator/core/leases.h"
#include "coordinator/core/runs.h"
#include "coordinator/core/server_turns.h"
#include "coordinator/core/settings.h"
#include "coordinator/core/shares.h"
#include "coordinator/core/submission_room.h"
#include "coordinator/core/submissions.h"
#include "coordinator/core/throughput_monitor.h"
#include "coordinator/core/vacancies.h"
#include "coordinator/core/workers.h"

namespace warpsmith {

struct ClusterState {
  // Restores the counters, learners and quotas. The Coordinator restores the runs and jobs.
  ClusterState(CoordinatorSettings given, const Snapshot& snapshot, TimePoint start);

  // Returns null for an unknown run.
  TrainingRun* FindRun(RunId id);
  // Marks all live runs as changed, so that the dispatcher considers them again.
  void TouchAll();
  Claim ClaimOf(const Job& job) const;
  int64_t WallMs(TimePoint time) const;
  TimePoint SteadyTime(int64_t wall_ms) const;

  CoordinatorSettings settings;
  std::string cluster;
  uint64_t epoch;
  LostHistory lost;

  TaskShelf tasks;
  JobTable jobs;
  Shares shares;
  LeaseTable leases;
  WorkerTable workers;
  Vacancies vacancies;  // It indexes `workers`.
  DeviceModelPins pins;
  LearnerSession learner;
  Submissions submissions;
  SubmissionRoom room;
  GpuTime gpu_time;
  ThroughputMonitor throughput;
  std::map<RunId, TrainingRun> runs;
  std::map<RunId, TrainingRun*> live;   // These point into `runs`.
  std::set<RunId> ending;               // These runs have ended, but their end is not durable yet.
  std::set<RunId> runs_with_new_steps;  // LaggingDevices takes these, of trained language models.
  RedisHealth redis;
  SafeguardHealth safeguards;
  std::string learner_upload_error;                 // It comes from the last heartbeat.
  std::map<std::string, ServerLoad> server_loads;   // the last report on each model
  std::map<std::string, ServerTurns> server_turns;  // It has the models that a run needs alone.

  TimePoint started;
  TimePoint now;  // This is the time of the current step, or of the last one.
};

}  // namespace warpsmith
