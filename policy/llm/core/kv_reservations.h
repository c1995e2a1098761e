// Keeps the conversations on each replica within its KV cache. Pure.
//
// An episode with tools extends one conversation, and relies on the server's prefix cache between
// its requests. Once such conversations exceed the cache, each evicts another, and every request is
// prefilled from its start. A conversation therefore reserves its tokens on one replica:
//   - It gets a reservation only while the cache has room to spare, and the oldest one goes first.
//   - It keeps the reservation between its requests, unless it idles for long.
//   - It loses the reservation at its next request if the conversations have outgrown the cache.
//
// A cache's size is estimated from the usage that the server reports, and so reflects shared
// prefixes and sliding windows. Requests without a reservation here, such as those of other
// workers, are assumed to be as large as the reserved ones. Without a reported usage, nothing
// waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "common/base/clock.h"

namespace warpsmith {

class KvReservations {
 public:
  // An older conversation has a lower id.
  using ConversationId = uint64_t;

  struct Reading {
    double usage = 0;    // The running requests take this share of the cache.
    int running = 0;     // The server decodes so many requests.
    int unreserved = 0;  // So many open requests of any client have no reservation here.
  };

  explicit KvReservations(size_t replicas) : replicas_(replicas) {}

  void Grow(size_t replicas) { replicas_.resize(replicas); }
  // Returns those of `candidates` on which the conversation may send its next request now.
  [[nodiscard]] std::vector<size_t> Admit(TimePoint now, ConversationId id,
                                          std::span<const size_t> candidates);
  void Started(ConversationId id, size_t replica);
  void Replied(TimePoint now, ConversationId id, int64_t prompt_tokens, int64_t reply_tokens);
  // The conversation has ended, or its request has failed.
  void Release(ConversationId id);
  void Observe(size_t replica, const Reading& reading);

  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }
  [[nodiscard]] int open_requests(size_t replica) const { return replicas_.at(replica).open; }
  // Returns how many conversations of the present size the replica holds, if that is known.
  [[nodiscard]] std::optional<int> Capacity(size_t replica) const;

 private:
  struct Conversation {
    int64_t tokens = 0;
    std::optional<size_t> replica;  // It has a reservation there.
    bool is_open = false;
    TimePoint replied{};
  };
  struct ReplicaCache {
    int reserved = 0, open = 0, unreserved = 0;
    int64_t tokens = 0, open_tokens = 0;
    double seen_tokens = 0, seen_usage = 0;  // These sums over the readings decay.
  };

  // Returns the share of the cache that the replica's load would take with these further tokens.
  [[nodiscard]] double Usage(const ReplicaCache& cache, double more_tokens) const;
  // Adds the conversation to its replica's sums if `sign` is 1, and subtracts it if that is -1.
  void Count(const Conversation& conversation, int sign);
  void Unreserve(Conversation& conversation);
  void ExpireIdle(TimePoint now);

  std::vector<ReplicaCache> replicas_;
  std::map<ConversationId, Conversation> conversations_;
  std::set<ConversationId> waiting_;
  int64_t replies_ = 0;
  double mean_reply_tokens_ = 0;
  int64_t first_prompt_tokens_ = 0;  // A new conversation is assumed to start like the last one.
  TimePoint next_expiry_{};
};

}  // namespace warpsmith
