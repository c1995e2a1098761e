#include "policy/llm/core/kv_reservations.h"

#include <algorithm>
#include <chrono>

namespace warpsmith {
namespace {

// Reservations are given up to the first share of a cache, and taken back beyond the second. Both
// come from the scenario `agents` of benchmarks/throughput.
constexpr double kAdmittedUsage = 0.93;
constexpr double kMaxUsage = 0.985;
// After about this time, an idle conversation has cost more decoding than its prefill would.
constexpr Duration kLongestIdle = std::chrono::minutes(1);
constexpr Duration kExpiryInterval = std::chrono::seconds(1);
constexpr double kReadingDecay = 0.98;
constexpr int64_t kRepliesInMean = 1000;

}  // namespace

double KvReservations::Usage(const ReplicaCache& cache, double more_tokens) const {
  if (cache.reserved == 0 || cache.seen_tokens <= 0) return 0;
  const double own = static_cast<double>(cache.tokens) + (cache.reserved * mean_reply_tokens_);
  const double all = own * (cache.reserved + cache.unreserved) / cache.reserved;
  return (all + more_tokens) * cache.seen_usage / cache.seen_tokens;
}

std::optional<int> KvReservations::Capacity(size_t replica) const {
  constexpr double kMostConversations = 1e6;
  const ReplicaCache& cache = replicas_.at(replica);
  const double usage = Usage(cache, 0);
  if (usage <= 0) return std::nullopt;
  return static_cast<int>(
      std::clamp((cache.reserved + cache.unreserved) / usage, 1.0, kMostConversations));
}

void KvReservations::Count(const Conversation& conversation, int sign) {
  if (!conversation.replica) return;
  ReplicaCache& cache = replicas_.at(*conversation.replica);
  cache.reserved += sign;
  cache.tokens += sign * conversation.tokens;
  if (!conversation.is_open) return;
  cache.open += sign;
  cache.open_tokens += sign * conversation.tokens;
}

void KvReservations::Unreserve(Conversation& conversation) {
  Count(conversation, -1);
  conversation.replica.reset();
}

void KvReservations::ExpireIdle(TimePoint now) {
  if (now < next_expiry_) return;
  next_expiry_ = now + kExpiryInterval;
  for (auto& [id, conversation] : conversations_)
    if (!conversation.is_open && now - conversation.replied >= kLongestIdle)
      Unreserve(conversation);
}

std::vector<size_t> KvReservations::Admit(TimePoint now, ConversationId id,
                                          std::span<const size_t> candidates) {
  ExpireIdle(now);
  Conversation& conversation = conversations_[id];
  if (conversation.replica) {
    const ReplicaCache& own = replicas_[*conversation.replica];
    if (own.reserved > 1 && Usage(own, 0) > kMaxUsage) Unreserve(conversation);
  }
  const bool is_next = waiting_.empty() || id <= *waiting_.begin();
  const double tokens =
      static_cast<double>(conversation.tokens > 0 ? conversation.tokens : first_prompt_tokens_) +
      mean_reply_tokens_;
  std::vector<size_t> admitted;
  for (const size_t replica : candidates)
    if (replica == conversation.replica ||
        (is_next && Usage(replicas_.at(replica), tokens) <= kAdmittedUsage))
      admitted.push_back(replica);
  if (admitted.empty()) waiting_.insert(id);
  return admitted;
}

void KvReservations::Started(ConversationId id, size_t replica) {
  waiting_.erase(id);
  Conversation& conversation = conversations_[id];
  Count(conversation, -1);
  // Readings would otherwise rate the cache by a size of 0.
  if (conversation.replied == TimePoint{}) conversation.tokens = first_prompt_tokens_;
  conversation.replica = replica;
  conversation.is_open = true;
  Count(conversation, 1);
}

void KvReservations::Replied(TimePoint now, ConversationId id, int64_t prompt_tokens,
                             int64_t reply_tokens) {
  const auto found = conversations_.find(id);
  if (found == conversations_.end()) return;
  Conversation& conversation = found->second;
  if (conversation.replied == TimePoint{}) first_prompt_tokens_ = prompt_tokens;
  Count(conversation, -1);
  conversation = {prompt_tokens + reply_tokens, conversation.replica, false, now};
  Count(conversation, 1);
  replies_ = std::min(replies_ + 1, kRepliesInMean);
  mean_reply_tokens_ +=
      (static_cast<double>(reply_tokens) - mean_reply_tokens_) / static_cast<double>(replies_);
}

void KvReservations::Release(ConversationId id) {
  waiting_.erase(id);
  if (const auto node = conversations_.extract(id)) Count(node.mapped(), -1);
}

void KvReservations::Observe(size_t replica, const Reading& reading) {
  ReplicaCache& cache = replicas_.at(replica);
  cache.unreserved = reading.unreserved;
  if (cache.open == 0 || cache.open_tokens == 0 || reading.running == 0) return;
  const double per_request =
      (static_cast<double>(cache.open_tokens) / cache.open) + mean_reply_tokens_;
  cache.seen_tokens = (kReadingDecay * cache.seen_tokens) + (reading.running * per_request);
  cache.seen_usage = (kReadingDecay * cache.seen_usage) + reading.usage;
}

}  // namespace warpsmith
