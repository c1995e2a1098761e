#include "coordinator/core/cordons.h"

#include <algorithm>

namespace warpsmith {
namespace {

// Verdicts within so long are one entry of a window, so that it stays small on a fast device.
constexpr Duration kMoment = std::chrono::seconds(1);
// Devices that are remembered before those of long ago are forgotten.
constexpr size_t kMostSeen = 1024;

}  // namespace

std::deque<Cordons::Moment>& Cordons::Window(const std::string& what, TimePoint now) {
  std::deque<Moment>& window = seen_[what];
  while (!window.empty() && now - window.front().when >= rule_.window) window.pop_front();
  return window;
}

void Cordons::Restore(const CordonChanged& cordon, TimePoint now) {
  closed_[cordon.what] = {cordon, rule_.first_wait, now + rule_.first_wait};
}

std::optional<CordonChanged> Cordons::Lost(const std::string& what, const std::string& why,
                                           TimePoint now, int64_t wall_ms,
                                           std::optional<JobId> job) {
  if (const auto closed = closed_.find(what); closed != closed_.end()) {
    Closed& one = closed->second;
    if (one.cordon.by_hand || now < one.until) return std::nullopt;  // of before it was closed
    one.wait = std::min(one.wait * 2, rule_.longest_wait);
    one.until = now + one.wait;
    return std::nullopt;
  }
  if (rule_.least == 0) return std::nullopt;
  if (seen_.size() >= kMostSeen)
    std::erase_if(seen_, [&](const auto& one) {
      return one.second.empty() || now - one.second.back().when >= rule_.window;
    });
  std::deque<Moment>& window = Window(what, now);
  if (!window.empty() && window.back().when == now && window.back().lost > 0) return std::nullopt;
  if (job && std::ranges::find(window, job, &Moment::job) != window.end()) return std::nullopt;
  window.push_back({now, 1, 0, job});
  int lost = 0, judged = 0;
  for (const Moment& moment : window) {
    lost += moment.lost;
    judged += moment.judged;
  }
  if (lost < rule_.least || lost < rule_.share * (lost + judged)) return std::nullopt;
  CordonChanged cordon{.what = what,
                       .why = std::to_string(lost) + " attempts were lost and " +
                              std::to_string(judged) +
                              " candidates evaluated recently; last: " + why,
                       .since_ms = wall_ms};
  closed_[what] = {cordon, rule_.first_wait, now + rule_.first_wait};
  seen_.erase(what);
  return cordon;
}

std::optional<CordonChanged> Cordons::Judged(const std::string& what, TimePoint now) {
  if (const auto closed = closed_.find(what); closed != closed_.end()) {
    // What it still brings of before proves nothing.
    if (closed->second.cordon.by_hand || now < closed->second.until) return std::nullopt;
    return Lift(what);
  }
  std::deque<Moment>& window = Window(what, now);
  if (window.empty() || window.back().lost > 0 || now - window.back().when >= kMoment)
    window.push_back({now, 0, 0});
  ++window.back().judged;
  return std::nullopt;
}

std::optional<CordonChanged> Cordons::Close(const std::string& what, const std::string& why,
                                            int64_t wall_ms, bool gpu_fault) {
  if (const CordonChanged* cordon = Find(what); cordon != nullptr && cordon->by_hand)
    return std::nullopt;
  const CordonChanged cordon{
      .what = what, .by_hand = true, .why = why, .since_ms = wall_ms, .gpu_fault = gpu_fault};
  closed_[what] = {cordon, {}, {}};
  return cordon;
}

std::optional<CordonChanged> Cordons::Lift(const std::string& what) {
  const auto closed = closed_.find(what);
  if (closed == closed_.end()) return std::nullopt;
  CordonChanged cordon = std::move(closed->second.cordon);
  closed_.erase(closed);
  seen_.erase(what);
  cordon.lifted = true;
  return cordon;
}

std::vector<CordonChanged> Cordons::ForgetOld(TimePoint now) {
  std::vector<std::string> old;
  for (const auto& [what, closed] : closed_)
    if (!closed.cordon.by_hand && now - closed.until >= rule_.forget) old.push_back(what);
  std::vector<CordonChanged> lifted;
  for (const std::string& what : old) lifted.push_back(*Lift(what));
  return lifted;
}

std::vector<const CordonChanged*> Cordons::all() const {
  std::vector<const CordonChanged*> all;
  for (const auto& [what, closed] : closed_) all.push_back(&closed.cordon);
  return all;
}

const CordonChanged* Cordons::Find(const std::string& what) const {
  const auto closed = closed_.find(what);
  return closed == closed_.end() ? nullptr : &closed->second.cordon;
}

bool Cordons::MayTry(const std::string& what, TimePoint now) const {
  const auto closed = closed_.find(what);
  return closed == closed_.end() || (!closed->second.cordon.by_hand && now >= closed->second.until);
}

std::optional<TimePoint> Cordons::NextDeadline(TimePoint now) const {
  std::optional<TimePoint> next;
  for (const auto& [what, closed] : closed_)
    if (!closed.cordon.by_hand && closed.until > now && (!next || closed.until < *next))
      next = closed.until;
  return next;
}

}  // namespace warpsmith
