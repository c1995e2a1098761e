// Decides where each try of a request goes, from the replicas' health, weights and load. Pure.
//
// Among the replicas that have the request's weights, it takes the first group that is not empty:
//   1. those that have not failed this request, and are neither sick nor unavailable;
//   2. those that have failed this request;
//   3. the sick ones (replica_health.h);
//   4. the one that has been unavailable for the longest time.
// replica_pool.h then chooses by load. A slow replica counts only while no other has a free slot. A
// conversation goes where the KV cache has room.
//
// A running request leaves a sick replica. If it keeps its tokens, it also leaves a replica that
// the model list has lost, and a slow one once it is half as old as the others' longest request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "common/base/clock.h"
#include "policy/llm/core/replica_health.h"
#include "policy/llm/core/replica_pool.h"

namespace warpsmith {

struct RoutedRequest {
  uint64_t id = 0;
  std::vector<size_t> preferred = {};     // It lists every replica that may get the weights.
  std::vector<size_t> with_weights = {};  // It is not empty, and has the same order.
  TimePoint weights_since{};              // The first replica got them then.
  std::optional<size_t> cached = {};      // This replica has served the episode's last request.
  std::optional<KvReservations::ConversationId> conversation = {};
  std::vector<FailedTry> failed = {};
  bool keeps_tokens = false;  // It does so when it moves.
};

class ReplicaRouter {
 public:
  struct Choice {
    std::optional<size_t> replica = {};
    TimePoint ask_again = TimePoint::max();  // Before that, only an event changes the choice.
  };
  struct Reply {
    int64_t prompt_tokens = 0;
    int64_t tokens = 0;
  };

  ReplicaRouter(ReplicaPool::Options options, TimePoint now);

  // Takes the replicas of the model list, among all that there have been (../replica_roster.h).
  void SetListed(TimePoint now, std::span<const size_t> listed, size_t replicas);

  // If it returns a replica, the try counts as started there.
  [[nodiscard]] Choice Start(TimePoint now, const RoutedRequest& request);
  // A lookup samples nothing, so it takes no slot.
  [[nodiscard]] size_t ForLookup(TimePoint now, const RoutedRequest& request) const;
  void Ended(TimePoint now, const RoutedRequest& request, size_t replica, TimePoint began,
             std::optional<Reply> reply);
  // The replica has refused a connection or is overloaded, and is avoided for a few seconds.
  void Unavailable(TimePoint now, size_t replica);

  // Returns whether the next try goes to another replica, and so needs no backoff.
  [[nodiscard]] bool CanFailOver(TimePoint now, const RoutedRequest& request, size_t from) const;
  // Returns the replicas that have just become sick.
  [[nodiscard]] std::vector<ReplicaHealth::Finding> Review(TimePoint now);
  // If this is false, no request should leave the replica.
  [[nodiscard]] bool IsTroubled(size_t replica) const {
    return health_.is_sick(replica) || health_.is_slow(replica) || !health_.is_listed(replica);
  }
  // Returns whether a running try should go on at another replica.
  [[nodiscard]] bool ShouldMove(TimePoint now, const RoutedRequest& request, size_t from,
                                TimePoint began) const;

  // Returns why a listed replica gets no requests, or "".
  [[nodiscard]] std::string_view Sickness(size_t replica) const;

  [[nodiscard]] ReplicaPool& pool() { return pool_; }
  [[nodiscard]] ReplicaHealth& health() { return health_; }

 private:
  enum class Standing : uint8_t { kWell, kFailedRequest, kSick, kUnavailable };

  [[nodiscard]] Standing StandingOf(TimePoint now, const RoutedRequest& request,
                                    size_t replica) const;
  [[nodiscard]] bool LacksWeights(size_t replica) const;
  [[nodiscard]] std::vector<size_t> BestOf(TimePoint now, const RoutedRequest& request,
                                           const std::vector<size_t>& replicas) const;

  ReplicaPool pool_;
  ReplicaHealth health_;
  std::vector<TimePoint> unavailable_until_;
  bool replies_keep_tokens_ = false;  // The last request did.
  // For each replica, these are the first and the last of the requests in a row whose weights it
  // lacked.
  struct Lack {
    TimePoint first, last;
  };
  std::map<size_t, Lack> lacks_weights_;
};

}  // namespace warpsmith
