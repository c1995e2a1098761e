// Who is given which job, and when: kept from what workers say and from what the coordinator
// stores, not from what it believes of itself.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coordinator/core/coordinator.h"
#include "tests/simulation/permissions.h"

namespace warpsmith::sim {

using Leases = std::map<JobId, Lease>;

class Attempts {
 public:
  using Check = std::function<void(bool holds, const std::string& what)>;

  Attempts(const CoordinatorSettings& settings, const Permissions& permissions, Check check)
      : settings_(settings), permissions_(permissions), check_(std::move(check)) {}

  // A new life of the coordinator: who failed a job is forgotten, how often is not.
  void Restarted(const Coordinator& core, TimePoint now);
  void BeforeStep(const Coordinator& core, TimePoint now, const std::vector<Event>& events);
  // `before`: the leases before the step.
  void AfterStep(const Coordinator& core, TimePoint now, const Leases& before,
                 const Effects& effects);

 private:
  struct Story {
    bool is_episode = false;
    uint32_t attempt = 0;
    uint32_t failures = 0;  // in a row that brought nothing
    bool progressed = false;
    bool progressed_just_now = false;
    TimePoint moved{};       // its last step
    TimePoint not_before{};  // of the next attempt
    std::set<WorkerId> failed_by;
  };

  void Learn(TimePoint now, const Record& record);
  void Failed(const Coordinator& core, TimePoint now, const Leases& before, const LogLine& line);
  void Ended(TimePoint now, const JobChanged& job);
  void Granted(const Coordinator& core, TimePoint now, const JobChanged& job);
  void CheckFairness(const Coordinator& core, const WorkerId& worker, const Job& job);
  void CheckClassOrder(const Coordinator& core, const WorkerId& worker, const Claim& claim);
  static bool Waits(const Coordinator& core, const TrainingRun& run, const WorkerId& worker);
  void CheckSilence(const Coordinator& core, TimePoint now);
  void NoteMissingModels(const Coordinator& core, TimePoint now);
  bool Able(const Worker& worker, TimePoint now) const;
  TimePoint HeardOf(const WorkerId& worker) const;

  const CoordinatorSettings& settings_;
  const Permissions& permissions_;
  Check check_;
  std::map<JobId, Story> stories_;  // of jobs that have not ended
  std::map<WorkerId, TimePoint> heard_;
  std::set<WorkerId> leaving_;
  std::set<WorkerId> unreachable_;
  std::optional<TimePoint> deserted_;  // since when there is no worker
  std::map<RunId, int> passed_over_;   // how often in a row, while they had nothing
  std::set<RunId> outranking_;    // These waited in a higher class than the last assigned job's.
  std::set<std::string> models_;  // of all devices so far
  std::map<std::string, TimePoint> first_missing_;  // when each first had no open device
  // Of this step.
  bool time_passed_ = false;
  std::map<JobId, WorkerId> comes_back_;  // who must keep the lease that it held before a restart
};

}  // namespace warpsmith::sim
