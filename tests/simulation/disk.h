// The coordinator's disk: batches become durable in order, some time after they were given; a crash
// loses what was not, a full disk waits. What is durable is known to the model of the store, and to
// the invariants.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <set>

#include "common/base/random.h"
#include "coordinator/core/event.h"
#include "coordinator/core/store_image.h"
#include "tests/simulation/clockwork.h"

namespace warpsmith::sim {

// What may be promised to others, because it is durable.
struct Durable {
  uint64_t batches = 0;  // It counts those of all epochs.
  std::set<TrajectoryId> trajectories;
  std::map<RunId, int64_t> trajectories_of;
  std::map<JobId, EpisodeSummary> steps;  // of episodes
  std::map<RunId, RunSpec> runs;
  std::set<RunId> ended_runs;
  std::set<RunId> complete_runs;
  std::set<std::pair<JobId, uint32_t>> granted;      // (job, attempt)
  std::set<std::pair<JobId, uint32_t>> evaluations;  // (job, index)
  std::set<std::pair<JobId, uint32_t>> quarantined;  // among these
  std::set<JobId> jobs;
  std::set<JobId> ended_jobs;
  std::map<JobId, int64_t> finished_jobs;  // with their masked evaluations
  std::set<std::pair<RunId, PolicyVersion>> checkpoints;
  std::set<uint64_t> incarnations;
  std::map<std::string, uint64_t> learners;  // their incarnations
  uint64_t newest_learner = 0;               // incarnation of the one that took over last
  std::map<JobId, JobPlan> plans;
  std::set<std::string> refuted;  // texts of kernels that failed a confirmation
  // The device models of the rewards of each group, of each evaluation job, and of the jobs that
  // share a pin.
  std::map<std::string, std::set<std::string>> reward_models;
  uint64_t removed_pins = 0;
  std::map<RunId, std::map<uint32_t, ValidationRound>> validations;  // by number

  void Learn(const Record& record);
  void LearnRewardModels(const Record& record);
  bool IsReplaced(const std::string& peer) const {
    const auto found = learners.find(peer);
    return found != learners.end() && found->second < newest_learner;
  }
};

class Disk {
 public:
  Disk(Clockwork& clockwork, Random& random) : clockwork_(clockwork), random_(random) {}

  void Write(StoreRecords batch);
  void Full(bool full);
  // No transaction that begins in this time ends before it is over.
  void Stall(Duration time) { stalled_until_ = clockwork_.now() + time; }
  // The process is gone; a last transaction may just have made it.
  void Crash();
  // Whom to tell; set by each life of the coordinator.
  std::function<void(Stored)> stored;
  std::function<void(StoreHealth)> health;

  StoreImage image{"simulated"};
  Durable durable;

 private:
  void Begin();
  void Commit(size_t batches);

  Clockwork& clockwork_;
  Random& random_;
  std::deque<StoreRecords> waiting_;
  bool busy_ = false;
  bool full_ = false;
  TimePoint stalled_until_{};
  uint64_t life_ = 0;
};

}  // namespace warpsmith::sim
