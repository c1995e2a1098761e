#include "policy/llm/core/replica_pool.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace warpsmith {
namespace {

// A replica is polled after kPollInterval, or earlier once a share of its requests has ended. Polls
// thus keep pace with a server of any speed.
constexpr Duration kPollInterval = std::chrono::seconds(3);
constexpr Duration kShortestPollInterval = std::chrono::milliseconds(25);
constexpr Duration kPollIntervalWithoutLoad = std::chrono::minutes(1);
constexpr double kMovingPollTurnover = 0.05;
constexpr double kSteadyPollTurnover = 0.2;
constexpr double kPeersTurnoverWeight = 0.5;
// A replica has no room once requests have had to do without it for this long.
constexpr Duration kLongestAbsence = std::chrono::seconds(15);

}  // namespace

ReplicaPool::ReplicaPool(Options options, TimePoint now)
    : options_(options),
      replicas_(options.replicas, {.offered = now}),
      reservations_(options.replicas),
      last_offer_(now) {}

void ReplicaPool::SetListed(TimePoint now, size_t replica, bool is_listed) {
  replicas_.resize(std::max(replicas_.size(), replica + 1), {.offered = now});
  reservations_.Grow(replicas_.size());
  replicas_[replica].is_listed = is_listed;
}

int ReplicaPool::Slots(const ReplicaState& replica) const {
  if (!options_.follows_load) return options_.concurrency.value_or(kInitialSlots);
  return std::max(replica.estimator.slots(),
                  replica.reports_no_load ? options_.concurrency.value_or(0) : 0);
}

int ReplicaPool::Excess(const ReplicaState& replica) const {
  return replica.open + replica.others - Slots(replica);
}

bool ReplicaPool::IsBelowLimit(const ReplicaState& replica) const {
  return !options_.concurrency || replica.open < *options_.concurrency;
}

bool ReplicaPool::HasFreeSlot(size_t replica) const {
  return IsBelowLimit(replicas_.at(replica)) && Excess(replicas_[replica]) < 0;
}

void ReplicaPool::Offer(TimePoint now, std::span<const size_t> replicas) {
  last_offer_ = now;
  for (const size_t index : replicas) replicas_.at(index).offered = now;
}

std::optional<size_t> ReplicaPool::Choose(
    TimePoint now, std::span<const size_t> candidates, std::optional<size_t> cached,
    std::optional<KvReservations::ConversationId> conversation) {
  Offer(now, candidates);
  std::vector<size_t> admitted;
  if (conversation) candidates = admitted = reservations_.Admit(now, *conversation, candidates);
  if (candidates.empty()) return std::nullopt;
  size_t preferred = candidates.front();
  std::optional<size_t> least;
  for (const size_t index : candidates) {
    const ReplicaState& replica = replicas_[index];
    if (index == cached) preferred = index;
    const int slots = Slots(replica);
    if (!IsBelowLimit(replica) || replica.open >= slots + QueueMargin(slots)) continue;
    if (!least || Excess(replica) < Excess(replicas_[*least])) least = index;
  }
  const ReplicaState& own = replicas_[preferred];
  int queue = preferred == cached ? LongestQueue(Slots(own)) : QueueMargin(Slots(own));
  if (least && Excess(replicas_[*least]) < 0) queue = 0;
  return IsBelowLimit(own) && Excess(own) < queue ? preferred : least;
}

void ReplicaPool::Started(size_t replica) {
  ReplicaState& state = replicas_.at(replica);
  ++state.open;
  ++open_;
  if (state.open_during_poll) ++*state.open_during_poll;
  MarkChanged(state);
}

void ReplicaPool::Ended(size_t replica, bool replied) {
  ReplicaState& state = replicas_.at(replica);
  if (replied) {
    // This worker's requests are a sample of all workers', so they turn over at the same rate.
    const double turnover = 1.0 / state.open;
    state.estimator.Advance(turnover);
    state.turnover_since_poll += turnover;
    // A silent replica has no turnover of its own.
    for (ReplicaState& other : replicas_)
      other.turnover_since_poll += &other == &state ? 0 : kPeersTurnoverWeight / open_;
  }
  --state.open;
  --open_;
  MarkChanged(state);
}

// A replica that others have filled gets no request from here, and a silent one ends none. Both
// must still be polled again.
void ReplicaPool::MarkChanged(ReplicaState& replica) {
  replica.changed = true;
  for (ReplicaState& other : replicas_) other.changed |= other.others > 0 || other.open > 0;
}

std::optional<TimePoint> ReplicaPool::PollDue(size_t replica) const {
  const ReplicaState& state = replicas_.at(replica);
  if (!options_.follows_load || open_ == 0 || !state.is_listed || !state.changed ||
      state.open_during_poll)
    return std::nullopt;
  if (!state.polled) return TimePoint{};
  if (state.reports_no_load) return *state.polled + kPollIntervalWithoutLoad;
  const double enough = state.estimator.is_moving() ? kMovingPollTurnover : kSteadyPollTurnover;
  return *state.polled +
         (state.turnover_since_poll >= enough ? kShortestPollInterval : kPollInterval);
}

void ReplicaPool::PollStarted(TimePoint now, size_t replica) {
  ReplicaState& state = replicas_.at(replica);
  state.changed = false;
  state.turnover_since_poll = 0;
  state.polled = now;
  state.open_during_poll = state.open;
}

void ReplicaPool::Polled(size_t replica, LoadReading reading) {
  ReplicaState& state = replicas_.at(replica);
  const int own = std::exchange(state.open_during_poll, {}).value_or(state.open);
  state.others = std::max(reading.running + reading.waiting - own, 0);
  state.has_queue = reading.waiting >= QueueMargin(reading.running);
  state.decoding_share = (reading.running + 1.0) / (reading.running + reading.waiting + 1.0);
  state.reports_no_load = false;
  state.estimator.Observe(reading);
  if (!reading.kv_usage) return;
  const int unreserved = state.open + state.others - reservations_.open_requests(replica);
  reservations_.Observe(replica, {*reading.kv_usage, reading.running, std::max(unreserved, 0)});
}

void ReplicaPool::PollFailed(size_t replica) { replicas_.at(replica).open_during_poll.reset(); }

bool ReplicaPool::ReportsNoLoad(size_t replica) {
  ReplicaState& state = replicas_.at(replica);
  state.open_during_poll.reset();
  state.others = 0;
  state.has_queue = false;
  return !std::exchange(state.reports_no_load, true);
}

ServerLoad ReplicaPool::Load(size_t held) const {
  ServerLoad load{.waiting = static_cast<uint32_t>(held)};
  for (size_t index = 0; index < replicas_.size(); ++index) {
    const ReplicaState& replica = replicas_[index];
    if (!replica.is_listed || !replica.offered || last_offer_ - *replica.offered > kLongestAbsence)
      continue;
    const int slots =
        std::min(Slots(replica), reservations_.Capacity(index).value_or(Slots(replica)));
    const int requests = replica.open + replica.others;
    int usable = slots;
    // Each worker has the limit. As the others get more requests, `usable` grows to their sum.
    if (options_.concurrency && *options_.concurrency + replica.others <= slots) {
      if (!replica.reports_no_load) usable = *options_.concurrency + replica.others;
      load.capped |= !replica.has_queue;
    }
    ++load.replicas;
    load.room += static_cast<uint32_t>(usable + QueueMargin(usable));
    load.slots += static_cast<uint32_t>(slots);
    load.running += static_cast<uint32_t>(std::min(requests, slots));
    load.waiting += static_cast<uint32_t>(std::max(requests - slots, 0));
  }
  return load;
}

}  // namespace warpsmith
