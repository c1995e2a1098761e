// Results of lists of candidates that the coordinator has not acknowledged: kept whatever happens
// to their job, sent again with growing delays. Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/base/clock.h"
#include "schema/worker.h"

namespace warpsmith {

// The job, and the candidate's place in it: what a result is known by, whatever attempt made it.
using ResultKey = std::pair<JobId, uint32_t>;

class ResultSpool {
 public:
  ResultSpool(Duration resend_after, size_t burst) : resend_after_(resend_after), burst_(burst) {}

  size_t size() const { return entries_.size(); }
  // Whether it holds the candidate's result, and that is a verdict. One that ended in
  // infrastructure is dropped: it is being tried again.
  bool HoldsVerdict(const ResultKey& key);
  // Whether a result of this job still waits.
  bool Has(JobId job) const;

  // Keeps it; due at once. A second result of the same key is dropped: the first one wins.
  void Add(EvaluationResult&& result);
  // False: it was not here.
  bool Acknowledge(const ResultKey& key);
  // The job goes on under another fence, and its results with it.
  void Refence(JobId job, const Fence& fence);
  // Everything is due again, in bursts.
  void SendAllAgain(TimePoint now);

  // Those due: all that were never sent, and a burst of the others, the longest due first. Each is
  // due again after a delay that doubles up to eight times. They stay in here.
  std::vector<std::reference_wrapper<const EvaluationResult>> Due(TimePoint now);
  std::optional<TimePoint> NextDue() const;

 private:
  struct Entry {
    Entry(EvaluationResult&& kept, Duration first_delay)
        : result(std::move(kept)), delay(first_delay) {}
    EvaluationResult result;
    TimePoint due{};  // the clock's first moment: it was never sent
    Duration delay;
  };
  using Entries = std::map<ResultKey, Entry>;
  std::pair<Entries::iterator, Entries::iterator> RangeOf(JobId job);
  void Erase(Entries::iterator entry);
  void Schedule(Entries::value_type& entry, TimePoint due);

  Duration resend_after_;
  size_t burst_;
  Entries entries_;
  std::set<std::pair<TimePoint, ResultKey>> schedule_;  // of all entries
  TimePoint paused_until_{};                            // for those that were sent before
};

}  // namespace warpsmith
