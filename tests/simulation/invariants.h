// What must hold after every step of the coordinator, whatever the world does. Violated: the
// simulation stops with the story's seed and what was broken.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "coordinator/core/coordinator.h"
#include "tests/simulation/attempts.h"
#include "tests/simulation/disk.h"
#include "tests/simulation/permissions.h"

namespace warpsmith::sim {

// What a worker that lies (imp.h) says may be forgotten without being kept anywhere.
inline constexpr std::string_view kImpHost = "imp";
// Every cluster has this device model, and every third seed has a second one.
inline constexpr const char* kUsualModel = "H200";

class Invariants {
 public:
  Invariants(const Disk& disk, const CoordinatorSettings& settings)
      : disk_(disk),
        settings_(settings),
        permissions_([this](bool holds, const std::string& what) { Check(holds, what); }),
        attempts_(settings, permissions_,
                  [this](bool holds, const std::string& what) { Check(holds, what); }) {}

  void Restarted(const Coordinator& core, TimePoint now) {
    store_ok_ = true;
    unstored_.clear();
    permissions_.Restarted(disk_.durable.batches);
    attempts_.Restarted(core, now);
  }
  // Around each step: what the events may do to leases is known before it.
  void BeforeStep(const Coordinator& core, TimePoint now, const std::vector<Event>& events);
  void AfterStep(const Coordinator& core, TimePoint now, const Effects& effects);
  // When everything has ended.
  void EveryPartHasAResult();
  // When everything has ended: each move was made after exactly the steps before it, for its run's
  // task and from its seed, and the episode ended where it had to.
  void EveryEpisodeIsAsOrdered();
  // When everything has ended: of each complete run.
  void EveryBestIsConfirmedOrSaysWhyNot();
  // When everything has ended: no two rewards that are compared come from different device models.
  void EveryGroupHasOneDeviceModel();
  // Of a worker, when it asks for a move or an evaluation.
  void Begins(const WorkerId& worker, Duration silence, Duration lease) {
    Check(
        lease == Duration{} || silence < lease,
        worker.value() + " has heard nothing for a lease time, and begins something all the same");
  }
  // Of a worker, after each step: what it has judged, and what it has said and heard nothing of.
  void Keeps(const WorkerId& worker, size_t kept, size_t unanswered) {
    Check(kept >= unanswered, worker.value() + " forgets a result that nobody has acknowledged");
  }
  // Of a worker's policy: weights never go back.
  void Loaded(const WorkerId& worker, RunId run, const PolicyVersion& version);
  // Checks the archive with which a worker's policy opens an episode (archive.cc).
  void Opens(JobId job, const std::vector<ArchivedKernel>& archive);
  // Of a learner's batch: whole, and as it is in the store.
  void Trained(const Trajectory& trajectory);
  // Of all submissions with one key.
  void Accepted(const std::string& key, RunId run);

  const std::vector<std::string>& broken() const { return broken_; }
  void Broken(std::string what) { broken_.push_back(std::move(what)); }

 private:
  void Check(bool holds, const std::string& what) {
    if (!holds) broken_.push_back(what);
  }
  void Admitted(const Coordinator& core, const TrainingRun& run);
  void Promised(const Coordinator& core, const Effect& effect);
  // With weights that are new enough.
  void Written(const Coordinator& core, const StepsAccepted& accepted);
  // These two are in validation.cc.
  void SampledFromItsRound(const Coordinator& core, const StepsAccepted& accepted);
  void VerdictIsDurable(const WeightsValidated& verdict);
  // Tells nothing that could still vanish.
  void Told(const RunStatus& status);
  void EpisodeIsAsOrdered(const EpisodePlan& plan);
  void LeasesMovedByRight(const Coordinator& core, TimePoint now);
  // No cap is exceeded, nothing paused begins, and whoever could be served is (sharing.cc).
  void SharedByRule(const Coordinator& core, TimePoint now);
  // What its own words may do to a worker's leases.
  void Rights(const Coordinator& core, const WorkerSaid& event);

  const Disk& disk_;
  const CoordinatorSettings& settings_;
  std::map<uint64_t, TimePoint> unstored_;  // batches, and when they were given
  // Of this step.
  Leases leases_;               // before it
  std::set<WorkerId> leaving_;  // before it
  bool store_ok_ = true;        // after it
  bool store_writes_ = true;    // throughout, and in time
  bool owes_status_ = false;    // somebody asks while it does not
  bool learner_spoke_ = false;
  bool only_replaced_ = false;  // learners speak in it, and nobody else
  bool all_may_end_ = false;
  bool time_passed_ = false;
  bool quota_changes_ = false;
  std::set<JobId> may_end_;
  std::set<JobId> must_end_;
  std::set<JobId> may_renew_;
  // Evaluations that were once said to have ended in infrastructure: acknowledged, never stored.
  std::set<std::pair<JobId, uint32_t>> unjudged_;
  uint64_t steps_ = 0;
  std::set<std::pair<JobId, Fence>> fences_;
  std::map<std::pair<JobId, uint32_t>, PolicyVersion> least_;  // by attempt: its weights
  Permissions permissions_;
  Attempts attempts_;
  std::map<std::pair<WorkerId, RunId>, PolicyVersion> loaded_;
  std::map<std::string, RunId> keys_;
  std::map<std::pair<RunId, GroupId>, std::vector<ArchivedKernel>> archives_;
  std::vector<std::string> broken_;
};

}  // namespace warpsmith::sim
