// The episodes of one run that wait for a verdict or a tool, in the order of their arrival. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "common/base/ids.h"

namespace warpsmith {

class VerdictQueue {
 public:
  using Device = std::pair<WorkerId, int32_t>;
  struct Waiting {
    JobId job;
    Device device;
    TimePoint since{};
    // Its own device and the others have given so many verdicts since then.
    int64_t judged_here = 0, judged_elsewhere = 0;
    int64_t excused = 0;  // The preparations at its device explain so many of the latter.
  };

  // Puts the episode last, even if it was waiting already.
  void Arrive(TimePoint now, JobId job, const Device& device) {
    Leave(job);
    tickets_[job] = arrivals_;
    auto& [here, excused, prepares_until, queued] = devices_[device];
    if (queued++ == 0) ++busy_devices_;
    const int64_t backlog = std::max<int64_t>(prepares_until - judged_, 0);
    waiting_[arrivals_++] = {job, device, now, here, judged_ - here, excused - backlog};
  }
  void Leave(JobId job) {
    const auto ticket = tickets_.extract(job);
    if (!ticket) return;
    const Device device = waiting_.extract(ticket.mapped()).mapped().device;
    if (--devices_.at(device).queued == 0) --busy_devices_;
  }
  void CountVerdict(const Device& device) {
    ++devices_[device].judged;
    ++judged_;
  }
  // The device gets a task that is new to its worker.
  void ExpectPreparation(const Device& device) {
    DeviceTotals& own = devices_[device];
    const int64_t cost = kVerdictsPerPreparation * std::ssize(devices_);
    own.excused += cost;
    own.prepares_until = std::max(own.prepares_until, judged_) + cost;
  }

  [[nodiscard]] bool contains(JobId job) const { return tickets_.contains(job); }
  [[nodiscard]] int64_t size() const { return std::ssize(waiting_); }
  [[nodiscard]] int64_t judged_by(const Device& device) const {
    const auto found = devices_.find(device);
    return found != devices_.end() ? found->second.judged : 0;
  }
  [[nodiscard]] int64_t busy_devices() const { return busy_devices_; }
  [[nodiscard]] int64_t arrivals() const { return arrivals_; }
  [[nodiscard]] std::vector<Waiting> OldestFirst() const {
    std::vector<Waiting> all;
    all.reserve(waiting_.size());
    for (const auto& [ticket, one] : waiting_) all.push_back(UpToNow(one));
    return all;
  }

 private:
  static constexpr int64_t kVerdictsPerPreparation = 10;
  struct DeviceTotals {
    int64_t judged = 0, excused = 0;
    int64_t prepares_until = 0;  // All devices will have given so many verdicts by then.
    int64_t queued = 0;
  };

  [[nodiscard]] Waiting UpToNow(Waiting one) const {
    const auto& [here, excused, prepares_until, queued] = devices_.at(one.device);
    one.excused = excused - one.excused;
    one.judged_here = here - one.judged_here;
    one.judged_elsewhere = judged_ - here - one.judged_elsewhere;
    return one;
  }

  std::map<JobId, int64_t> tickets_;
  std::map<int64_t, Waiting> waiting_;  // Each has the totals at its arrival.
  std::map<Device, DeviceTotals> devices_;
  int64_t arrivals_ = 0, judged_ = 0, busy_devices_ = 0;
};

}  // namespace warpsmith
