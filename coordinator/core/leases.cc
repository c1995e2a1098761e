// A restarted coordinator waits `lease_ms` for its workers before it requeues their jobs. Such a
// requeue is not a failure, and neither is a job that its worker returns. A worker that registers
// again keeps each job for which no later attempt has started. After `warpsmith restore`, no
// earlier lease is adopted.
#include "coordinator/core/leases.h"

#include <algorithm>

#include "common/base/check.h"

namespace warpsmith {

TimePoint LeaseTable::Deadline(const Lease& lease) const {
  return std::min(lease.expires, lease.total_deadline);
}

void LeaseTable::Clock(Lease& lease, TimePoint expires) {
  if (lease.begun) deadlines_.erase({Deadline(lease), lease.job});
  lease.begun = true;
  lease.expires = expires;
  deadlines_.insert({Deadline(lease), lease.job});
}

void LeaseTable::Grant(JobId job, Fence fence, const WorkerId& worker, int32_t device_index,
                       Credit credit) {
  CHECK(!worker.value().empty(), "a lease is granted to somebody");
  const bool fresh =
      leases_.emplace(job, Lease{job, fence, worker, device_index, false, {}, {}, credit}).second;
  CHECK(fresh, "a job has at most one lease");
  Held& held = by_worker_[worker];
  held.jobs.insert(job);
  ++held.by_credit[static_cast<size_t>(credit)];
  ++held.load[device_index];
}

void LeaseTable::Begin(JobId job, Fence fence, TimePoint now) {
  const auto found = leases_.find(job);
  if (found == leases_.end() || found->second.fence != fence || found->second.begun) return;
  found->second.total_deadline = now + job_deadline_;
  Clock(found->second, now + lease_);
}

void LeaseTable::Unconfirmed(JobId job, Fence fence, const WorkerId& holder, TimePoint now) {
  const auto [place, fresh] = leases_.emplace(job, Lease{job, fence, WorkerId{}, 0, false, {}, {}});
  CHECK(fresh, "a job has at most one lease");
  place->second.total_deadline = now + lease_;
  Clock(place->second, now + lease_);
  awaited_[holder].insert(job);
}

std::set<JobId> LeaseTable::TakeUnconfirmed(const WorkerId& holder) {
  auto awaited = awaited_.extract(holder);
  if (!awaited) return {};
  std::erase_if(awaited.mapped(), [&](JobId job) {
    const Lease* lease = Find(job);
    return lease == nullptr || lease->confirmed();
  });
  return std::move(awaited.mapped());
}

bool LeaseTable::Renew(JobId job, Fence fence, const WorkerId& worker, TimePoint now) {
  const auto found = leases_.find(job);
  if (found == leases_.end() || found->second.fence != fence || found->second.worker != worker)
    return false;
  if (found->second.begun) Clock(found->second, now + lease_);
  return true;
}

void LeaseTable::Extend(JobId job, TimePoint now) {
  const auto found = leases_.find(job);
  if (found == leases_.end() || !found->second.begun) return;
  deadlines_.erase({Deadline(found->second), job});
  found->second.total_deadline = now + job_deadline_ + found->second.extra_time;
  deadlines_.insert({Deadline(found->second), job});
}

void LeaseTable::AllowExtraTime(JobId job, Duration extra_time) {
  Lease& lease = leases_.at(job);
  if (!lease.begun || extra_time <= lease.extra_time) return;
  deadlines_.erase({Deadline(lease), job});
  lease.total_deadline += extra_time - lease.extra_time;
  lease.extra_time = extra_time;
  deadlines_.insert({Deadline(lease), job});
}

void LeaseTable::Release(JobId job) {
  const auto found = leases_.find(job);
  if (found == leases_.end()) return;
  const Lease& lease = found->second;
  if (lease.begun) deadlines_.erase({Deadline(lease), job});
  if (lease.confirmed()) {
    const auto held = by_worker_.find(lease.worker);
    held->second.jobs.erase(job);
    --held->second.by_credit[static_cast<size_t>(lease.credit)];
    const auto load = held->second.load.find(lease.device_index);
    if (--load->second == 0) held->second.load.erase(load);
    if (held->second.jobs.empty()) by_worker_.erase(held);
    past_[job].insert(lease.worker);
  }
  leases_.erase(found);
}

const Lease* LeaseTable::Find(JobId job) const {
  const auto found = leases_.find(job);
  return found == leases_.end() ? nullptr : &found->second;
}

bool LeaseTable::Had(JobId job, const WorkerId& worker) const {
  const Lease* lease = Find(job);
  if (lease != nullptr && lease->worker == worker) return true;
  const auto past = past_.find(job);
  return past != past_.end() && past->second.contains(worker);
}

std::vector<JobId> LeaseTable::Of(const WorkerId& worker) const {
  const auto found = by_worker_.find(worker);
  if (found == by_worker_.end()) return {};
  return {found->second.jobs.begin(), found->second.jobs.end()};
}

size_t LeaseTable::Count(const WorkerId& worker) const {
  const auto found = by_worker_.find(worker);
  return found == by_worker_.end() ? 0 : found->second.jobs.size();
}

size_t LeaseTable::Count(const WorkerId& worker, Credit credit) const {
  const auto found = by_worker_.find(worker);
  return found == by_worker_.end() ? 0 : found->second.by_credit[static_cast<size_t>(credit)];
}

const std::map<int32_t, size_t>& LeaseTable::Load(const WorkerId& worker) const {
  static const std::map<int32_t, size_t> kNothing;
  const auto found = by_worker_.find(worker);
  return found == by_worker_.end() ? kNothing : found->second.load;
}

std::vector<Lease> LeaseTable::Expired(TimePoint now) const {
  std::vector<Lease> expired;
  for (const auto& [deadline, job] : deadlines_) {
    if (deadline > now) break;
    expired.push_back(leases_.at(job));
  }
  return expired;
}

std::optional<TimePoint> LeaseTable::NextDeadline() const {
  if (deadlines_.empty()) return std::nullopt;
  return deadlines_.begin()->first;
}

}  // namespace warpsmith
