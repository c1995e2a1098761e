// Tells which of a model's replicas are slow or sick, from one worker's requests. Pure.
//
// Every rule compares a replica with its peers. A request that fails everywhere, a long task or an
// overloaded cluster therefore condemns none, and the last replica is never sick.
//
//   Evidence                                                                  State
//   Its last replies took twice as long per token as its peers'.              slow
//   They took four times as long.                                             sick
//   They took 2.5 times as long beside three peers, and cannot move cheaply.  sick
//   Half of its open requests are far older than any request of its peers.    sick
//   It has not replied since three requests failed that a peer then served.   sick
//   It has answered neither a request nor four polls, while a peer replied.   sick
//   It has answered nothing since a poll, while its peers gave 16 replies.    sick
//   It has ended none of 16 requests, while its peers gave 96 replies.        sick
//
// A sick replica gets only probes, and is well again once it answers one at its peers' pace.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "common/base/clock.h"

namespace warpsmith {

struct FailedTry {
  size_t replica = 0;
  TimePoint began{};
};

struct TimedReply {
  Duration took{};
  int64_t tokens = 0;
  double decoding_share = 1;  // The request spent the rest of its time in the server's queue.
  TimePoint ended{};
};

class ReplicaHealth {
 public:
  struct Finding {
    size_t replica = 0;
    std::string_view why;
  };

  explicit ReplicaHealth(size_t replicas) : replicas_(replicas) {}

  // The rules exclude an unlisted replica from the peers, and do not probe it.
  void SetListed(size_t replica, bool is_listed);
  [[nodiscard]] bool is_listed(size_t replica) const { return replicas_.at(replica).is_listed; }

  void Started(TimePoint now, size_t replica, uint64_t request);
  void Ended(size_t replica, uint64_t request);
  // `failed` lists the request's earlier tries.
  void Replied(TimePoint now, size_t replica, const TimedReply& reply,
               std::span<const FailedTry> failed);
  // Only short replies end at a slow replica, so the parts of those that leave it count too.
  void Moved(TimePoint now, size_t replica, const TimedReply& part);
  void PollStarted(TimePoint now, size_t replica);
  void Polled(size_t replica, bool answered);

  // Applies the rules, and returns the replicas that have just become sick. If replies keep
  // their tokens when they move, only the long ones need to leave a slow replica.
  [[nodiscard]] std::vector<Finding> Review(TimePoint now, bool replies_keep_tokens = false);
  // Returns "" for a replica that is not sick.
  [[nodiscard]] std::string_view sickness(size_t replica) const {
    return replicas_.at(replica).sickness;
  }
  [[nodiscard]] bool is_sick(size_t replica) const { return replicas_.at(replica).is_sick(); }
  [[nodiscard]] bool is_silent(size_t replica) const { return sickness(replica) == kSilent; }
  [[nodiscard]] bool is_slow(size_t replica) const { return replicas_.at(replica).is_slow; }
  // Returns how long the longest recent request of its peers has taken, if they have enough.
  [[nodiscard]] std::optional<Duration> LongestOfPeers(TimePoint now, size_t replica) const;

  // Returns a sick replica that is due for a probe, which then counts as started.
  [[nodiscard]] std::optional<size_t> StartProbe(TimePoint now);
  [[nodiscard]] bool IsProbeOverdue(TimePoint now, size_t replica) const;
  // Returns whether the replica is well again.
  bool ProbeEnded(TimePoint now, size_t replica, const std::optional<TimedReply>& reply);

 private:
  static constexpr std::string_view kSilent = "it does not answer";

  struct ReplicaRecord {
    std::map<uint64_t, TimePoint> open;
    std::deque<TimedReply> replies;  // The newest is last.
    TimePoint last_reply{};
    int blamed_requests = 0;
    int unanswered_polls = 0;
    std::optional<TimePoint> first_unanswered_poll;  // It started then.
    bool is_listed = true;
    bool is_slow = false;
    std::string_view sickness;
    Duration hold{};  // The first probe waits this long. It doubles with each relapse.
    TimePoint probe_due{};
    std::optional<TimePoint> probe_began, recovered;

    void Add(TimePoint now, const TimedReply& reply);
    [[nodiscard]] bool is_sick() const { return !sickness.empty(); }
    [[nodiscard]] bool works() const { return is_listed && !is_sick(); }
  };

  // Returns the lower median of a figure over the other replicas that work and have it.
  template <typename Figure>
  [[nodiscard]] std::optional<double> OfPeers(size_t replica, const Figure& figure) const;
  // Only replies that ended after `since` count.
  [[nodiscard]] std::optional<double> PaceOfPeers(size_t replica, TimePoint since = {}) const;
  [[nodiscard]] std::optional<Duration> OverdueAge(TimePoint now, size_t replica) const;
  [[nodiscard]] Duration ProbeInterval(TimePoint now, size_t replica) const;
  [[nodiscard]] double RepliesOfPeersSince(size_t replica, TimePoint time) const;
  [[nodiscard]] bool IsHalted(TimePoint now, size_t replica) const;
  [[nodiscard]] bool IsSilent(TimePoint now, size_t replica) const;
  [[nodiscard]] bool HasPeerRepliedSince(size_t replica, TimePoint time) const;
  [[nodiscard]] std::string_view WhySick(TimePoint now, size_t replica, double slowness,
                                         bool replies_keep_tokens) const;

  std::vector<ReplicaRecord> replicas_;
};

}  // namespace warpsmith
