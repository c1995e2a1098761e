#include "worker/core/worker_spool.h"

#include <algorithm>
#include <limits>

#include "common/model/outcomes/outcome.h"

namespace warpsmith {
namespace {

// Between two bursts, so that a long spool does not fill the socket.
constexpr Duration kBurstPause = std::chrono::milliseconds(50);
constexpr int kMaxDelayFactor = 8;

}  // namespace

std::pair<ResultSpool::Entries::iterator, ResultSpool::Entries::iterator> ResultSpool::RangeOf(
    JobId job) {
  return {entries_.lower_bound({job, 0}),
          entries_.upper_bound({job, std::numeric_limits<uint32_t>::max()})};
}

bool ResultSpool::Has(JobId job) const {
  const auto first = entries_.lower_bound({job, 0});
  return first != entries_.end() && first->first.first == job;
}

void ResultSpool::Erase(Entries::iterator entry) {
  schedule_.erase({entry->second.due, entry->first});
  entries_.erase(entry);
}

void ResultSpool::Schedule(Entries::value_type& entry, TimePoint due) {
  schedule_.erase({entry.second.due, entry.first});
  entry.second.due = due;
  schedule_.insert({due, entry.first});
}

bool ResultSpool::HoldsVerdict(const ResultKey& key) {
  const auto it = entries_.find(key);
  if (it == entries_.end()) return false;
  if (!IsInfrastructure(it->second.result.evaluation.outcome)) return true;
  Erase(it);
  return false;
}

void ResultSpool::Add(EvaluationResult&& result) {
  const ResultKey key{result.job, result.index};
  if (entries_.try_emplace(key, std::move(result), resend_after_).second)
    schedule_.insert({TimePoint{}, key});
}

bool ResultSpool::Acknowledge(const ResultKey& key) {
  const auto it = entries_.find(key);
  if (it == entries_.end()) return false;
  Erase(it);
  return true;
}

void ResultSpool::Refence(JobId job, const Fence& fence) {
  const auto [first, last] = RangeOf(job);
  for (auto it = first; it != last; ++it) it->second.result.fence = fence;
}

void ResultSpool::SendAllAgain(TimePoint now) {
  size_t i = 0;
  for (auto& entry : entries_) {
    Schedule(entry, now + kBurstPause * static_cast<int64_t>(i++ / burst_));
    entry.second.delay = resend_after_;
  }
  paused_until_ = {};
}

std::vector<std::reference_wrapper<const EvaluationResult>> ResultSpool::Due(TimePoint now) {
  std::vector<std::reference_wrapper<const EvaluationResult>> due;
  size_t again = 0;
  while (!schedule_.empty() && schedule_.begin()->first <= now) {
    auto& entry = *entries_.find(schedule_.begin()->second);
    if (entry.second.due != TimePoint{}) {
      if (now < paused_until_) break;
      if (again++ == burst_) {
        paused_until_ = now + kBurstPause;
        break;
      }
    }
    due.push_back(entry.second.result);
    Schedule(entry, now + entry.second.delay);
    entry.second.delay = std::min(entry.second.delay * 2, resend_after_ * kMaxDelayFactor);
  }
  return due;
}

std::optional<TimePoint> ResultSpool::NextDue() const {
  if (schedule_.empty()) return std::nullopt;
  const TimePoint first = schedule_.begin()->first;
  return first == TimePoint{} ? first : std::max(first, paused_until_);
}

}  // namespace warpsmith
