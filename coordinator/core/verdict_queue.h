// The episodes of one run that wait for a verdict or a tool, in the order of their arrival. Pure.
#pragma once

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
  };

  // Puts the episode last, even if it was waiting already.
  void Arrive(TimePoint now, JobId job, const Device& device) {
    Leave(job);
    tickets_[job] = arrivals_;
    const int64_t here = judged_by_device_[device];
    waiting_[arrivals_++] = {job, device, now, here, judged_ - here};
  }
  void Leave(JobId job) {
    if (const auto ticket = tickets_.extract(job)) waiting_.erase(ticket.mapped());
  }
  void CountVerdict(const Device& device) {
    ++judged_by_device_[device];
    ++judged_;
  }

  [[nodiscard]] bool contains(JobId job) const { return tickets_.contains(job); }
  [[nodiscard]] int64_t size() const { return std::ssize(waiting_); }
  [[nodiscard]] int64_t arrivals() const { return arrivals_; }
  [[nodiscard]] std::vector<Waiting> OldestFirst() const {
    std::vector<Waiting> all;
    all.reserve(waiting_.size());
    for (const auto& [ticket, one] : waiting_) all.push_back(UpToNow(one));
    return all;
  }

 private:
  [[nodiscard]] Waiting UpToNow(Waiting one) const {
    const int64_t here = judged_by_device_.at(one.device);
    one.judged_here = here - one.judged_here;
    one.judged_elsewhere = judged_ - here - one.judged_elsewhere;
    return one;
  }

  std::map<JobId, int64_t> tickets_;
  std::map<int64_t, Waiting> waiting_;  // Each has the totals at its arrival.
  std::map<Device, int64_t> judged_by_device_;
  int64_t arrivals_ = 0, judged_ = 0;
};

}  // namespace warpsmith
