// One worker's view of the replicas of one model. It decides where a request goes, when a replica's
// load is polled, and how many requests keep the replicas full. Pure.
//
// A replica's load is this worker's open requests, plus those of other workers at the last poll.
// A request goes to the first of these:
//   1. its preferred replica, if that has a free slot;
//   2. the least loaded replica with a free slot;
//   3. its preferred replica, if that has a short queue;
//   4. the least loaded replica that this worker alone has not filled.
// Otherwise it waits in the worker. Other clients' requests never make it wait, so they cannot
// starve this worker. A conversation's request also needs room in a KV cache (kv_reservations.h).
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "common/base/clock.h"
#include "policy/llm/core/kv_reservations.h"
#include "policy/llm/core/slot_estimator.h"
#include "schema/worker.h"

namespace warpsmith {

class ReplicaPool {
 public:
  struct Options {
    size_t replicas = 1;
    std::optional<int> concurrency = {};  // This limits the worker's requests at each replica.
    bool follows_load = false;            // Otherwise a replica has `concurrency` slots.
  };

  ReplicaPool(Options options, TimePoint now);

  // Adds a replica, or takes one out of the load and the polls. Its open requests go on.
  void SetListed(TimePoint now, size_t replica, bool is_listed);
  [[nodiscard]] int open_requests(size_t replica) const { return replicas_.at(replica).open; }

  // Returns nothing if the request must wait. `candidates` are in order of preference, and not
  // empty. `cached` has served the episode's last request, and is preferred to all others.
  [[nodiscard]] std::optional<size_t> Choose(
      TimePoint now, std::span<const size_t> candidates, std::optional<size_t> cached,
      std::optional<KvReservations::ConversationId> conversation = {});
  // These replicas could take a request now, so they count in Load. Choose includes this.
  void Offer(TimePoint now, std::span<const size_t> replicas);
  // The replica does not count in Load until its next offer.
  void Withdraw(size_t replica) { replicas_.at(replica).offered.reset(); }
  [[nodiscard]] bool HasFreeSlot(size_t replica) const;
  // Returns the share of the replica's requests that were running at the last poll.
  [[nodiscard]] double DecodingShare(size_t replica) const {
    return replicas_.at(replica).decoding_share;
  }
  [[nodiscard]] KvReservations& reservations() { return reservations_; }
  void Started(size_t replica);
  void Ended(size_t replica, bool replied);

  // Returns when the replica is to be polled. Only a request's start or end makes a poll due, and
  // at most one is in flight.
  [[nodiscard]] std::optional<TimePoint> PollDue(size_t replica) const;
  void PollStarted(TimePoint now, size_t replica);
  void Polled(size_t replica, LoadReading reading);
  // The server has not answered the poll.
  void PollFailed(size_t replica);
  // The server has answered without its load. Returns false if its last answer had none either.
  bool ReportsNoLoad(size_t replica);

  // Returns the figures of all workers, without the model's name. `held` requests wait in this one.
  [[nodiscard]] ServerLoad Load(size_t held) const;

 private:
  struct ReplicaState {
    SlotEstimator estimator;
    int open = 0;
    int others = 0;
    bool is_listed = true;
    bool has_queue = false;
    double decoding_share = 1;
    bool reports_no_load = false;
    std::optional<TimePoint> offered;  // A request could last have gone to this replica then.
    bool changed = false;
    double turnover_since_poll = 0;
    std::optional<TimePoint> polled;
    std::optional<int> open_during_poll;  // It counts each request that the reading may include.
  };

  [[nodiscard]] int Slots(const ReplicaState& replica) const;
  [[nodiscard]] int Excess(const ReplicaState& replica) const;
  [[nodiscard]] bool IsBelowLimit(const ReplicaState& replica) const;
  void MarkChanged(ReplicaState& replica);

  Options options_;
  std::vector<ReplicaState> replicas_;
  KvReservations reservations_;
  int open_ = 0;
  TimePoint last_offer_;
};

}  // namespace warpsmith
