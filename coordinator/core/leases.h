// The time-limited right of one worker to work on one attempt of a job. A job has at most one
// lease. Progress renews it, a heartbeat does not, and a total deadline ends it in any case. After
// a restart a lease is unconfirmed, without a worker, until its worker says that it still works on
// the job.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/ids.h"
#include "common/model/runs/run.h"
#include "coordinator/core/credit.h"

namespace warpsmith {

struct Lease {
  JobId job;
  Fence fence;
  WorkerId worker;  // empty: unconfirmed
  int32_t device_index = 0;
  bool begun = false;  // the clock runs: the grant is durable and has been sent
  TimePoint expires{};
  TimePoint total_deadline{};
  Credit credit = Credit::kCommon;
  Duration extra_time{};  // `total_deadline` includes it.

  bool confirmed() const { return !worker.value().empty(); }
};

// Pure; not shared among threads.
class LeaseTable {
 public:
  LeaseTable(Duration lease, Duration job_deadline) : lease_(lease), job_deadline_(job_deadline) {}

  void Grant(JobId job, Fence fence, const WorkerId& worker, int32_t device_index,
             Credit credit = Credit::kCommon);
  // Starts the clock of this very grant, if it still stands.
  void Begin(JobId job, Fence fence, TimePoint now);
  // For one lease time, its worker may report.
  void Unconfirmed(JobId job, Fence fence, const WorkerId& holder, TimePoint now);
  // Those that still wait for this worker. They are named once.
  std::set<JobId> TakeUnconfirmed(const WorkerId& holder);
  // False: this attempt holds no lease with this worker.
  bool Renew(JobId job, Fence fence, const WorkerId& worker, TimePoint now);
  // Its attempt has come forward: the total deadline counts from now on.
  void Extend(JobId job, TimePoint now);
  // Postpones this and every later total deadline of the attempt. Only an increase has an effect.
  void AllowExtraTime(JobId job, Duration extra_time);
  void Release(JobId job);

  const Lease* Find(JobId job) const;
  // Whether the worker has or had a lease of the job: a late result counts.
  bool Had(JobId job, const WorkerId& worker) const;
  // It had one in an earlier life of this coordinator.
  void Remember(JobId job, const WorkerId& worker) { past_[job].insert(worker); }
  // The job has ended for good.
  void Forget(JobId job) { past_.erase(job); }
  std::vector<JobId> Of(const WorkerId& worker) const;
  size_t Count(const WorkerId& worker) const;
  size_t Count(const WorkerId& worker, Credit credit) const;
  // By device index: how many leases of the worker it has. Good until the next change.
  const std::map<int32_t, size_t>& Load(const WorkerId& worker) const;
  std::vector<Lease> Expired(TimePoint now) const;
  std::optional<TimePoint> NextDeadline() const;
  size_t size() const { return leases_.size(); }

 private:
  struct Held {
    std::set<JobId> jobs;
    std::array<size_t, std::size(kCredits)> by_credit = {};
    std::map<int32_t, size_t> load;  // by device index
  };

  TimePoint Deadline(const Lease& lease) const;
  void Clock(Lease& lease, TimePoint expires);

  Duration lease_;
  Duration job_deadline_;
  std::map<JobId, Lease> leases_;
  std::map<WorkerId, Held> by_worker_;           // none that holds nothing
  std::map<JobId, std::set<WorkerId>> past_;     // leases that ended before their job
  std::map<WorkerId, std::set<JobId>> awaited_;  // unconfirmed at the start, by who held them
  std::set<std::pair<TimePoint, JobId>> deadlines_;
};

}  // namespace warpsmith
