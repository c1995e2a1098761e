#include "policy/llm/core/replica_router.h"

#include <algorithm>
#include <chrono>

namespace warpsmith {
namespace {

constexpr Duration kAvoidUnavailable = std::chrono::seconds(10);
// Healthy replicas load new weights at nearly the same time. Without this wait, the first of them
// would get all requests that have waited for the weights.
constexpr Duration kWaitForPreferred = std::chrono::milliseconds(250);
constexpr Duration kWaitForHealthy = std::chrono::seconds(30);
constexpr Duration kLongLackOfWeights = std::chrono::seconds(30);

}  // namespace

ReplicaRouter::ReplicaRouter(ReplicaPool::Options options, TimePoint now)
    : pool_(options, now), health_(options.replicas), unavailable_until_(options.replicas) {}

void ReplicaRouter::SetListed(TimePoint now, std::span<const size_t> listed, size_t replicas) {
  unavailable_until_.resize(replicas);
  for (size_t replica = 0; replica < replicas; ++replica) {
    const bool is_listed = std::ranges::count(listed, replica) > 0;
    pool_.SetListed(now, replica, is_listed);
    health_.SetListed(replica, is_listed);
  }
}

auto ReplicaRouter::StandingOf(TimePoint now, const RoutedRequest& request, size_t replica) const
    -> Standing {
  if (unavailable_until_.at(replica) > now) return Standing::kUnavailable;
  if (health_.is_sick(replica)) return Standing::kSick;
  return std::ranges::count(request.failed, replica, &FailedTry::replica) > 0
             ? Standing::kFailedRequest
             : Standing::kWell;
}

std::vector<size_t> ReplicaRouter::BestOf(TimePoint now, const RoutedRequest& request,
                                          const std::vector<size_t>& replicas) const {
  const auto standing = [&](size_t replica) { return StandingOf(now, request, replica); };
  const Standing best = standing(std::ranges::min(replicas, {}, standing));
  if (best == Standing::kUnavailable)
    return {std::ranges::min(replicas, {}, [&](size_t one) { return unavailable_until_[one]; })};
  std::vector<size_t> chosen = replicas;
  std::erase_if(chosen, [&](size_t replica) { return standing(replica) != best; });
  return chosen;
}

ReplicaRouter::Choice ReplicaRouter::Start(TimePoint now, const RoutedRequest& request) {
  replies_keep_tokens_ = request.keeps_tokens;
  for (const size_t replica : request.with_weights) lacks_weights_.erase(replica);
  if (request.with_weights.size() < request.preferred.size())
    for (const size_t replica : request.preferred)
      if (std::ranges::count(request.with_weights, replica) == 0)
        lacks_weights_.try_emplace(replica, Lack{now, now}).first->second.last = now;
  std::vector<size_t> candidates = BestOf(now, request, request.with_weights);
  if (request.with_weights.size() < request.preferred.size())
    if (const size_t wanted = BestOf(now, request, request.preferred).front();
        wanted != candidates.front()) {
      const bool has_only_sick = health_.is_sick(candidates.front()) && !health_.is_sick(wanted);
      const TimePoint until =
          request.weights_since + (has_only_sick ? kWaitForHealthy : kWaitForPreferred);
      if (now < until && !LacksWeights(wanted)) return {.ask_again = until};
    }
  const auto is_slow = [&](size_t one) { return health_.is_slow(one); };
  pool_.Offer(now, candidates);
  if (std::ranges::any_of(candidates,
                          [&](size_t one) { return !is_slow(one) && pool_.HasFreeSlot(one); }) &&
      !request.conversation)
    std::erase_if(candidates, is_slow);
  const auto replica = pool_.Choose(now, candidates, request.cached, request.conversation);
  if (!replica) return {};
  pool_.Started(*replica);
  if (request.conversation) pool_.reservations().Started(*request.conversation, *replica);
  health_.Started(now, *replica, request.id);
  return {replica};
}

size_t ReplicaRouter::ForLookup(TimePoint now, const RoutedRequest& request) const {
  return BestOf(now, request, request.with_weights).front();
}

void ReplicaRouter::Ended(TimePoint now, const RoutedRequest& request, size_t replica,
                          TimePoint began, std::optional<Reply> reply) {
  pool_.Ended(replica, reply.has_value());
  health_.Ended(replica, request.id);
  if (reply)
    health_.Replied(now, replica, {now - began, reply->tokens, pool_.DecodingShare(replica)},
                    request.failed);
  if (!request.conversation) return;
  if (reply)
    pool_.reservations().Replied(now, *request.conversation, reply->prompt_tokens, reply->tokens);
  else
    pool_.reservations().Release(*request.conversation);
}

void ReplicaRouter::Unavailable(TimePoint now, size_t replica) {
  unavailable_until_.at(replica) = now + kAvoidUnavailable;
}

bool ReplicaRouter::CanFailOver(TimePoint now, const RoutedRequest& request, size_t from) const {
  return StandingOf(now, request, ForLookup(now, request)) < StandingOf(now, request, from);
}

std::vector<ReplicaHealth::Finding> ReplicaRouter::Review(TimePoint now) {
  std::vector<ReplicaHealth::Finding> found = health_.Review(now, replies_keep_tokens_);
  for (const ReplicaHealth::Finding& one : found) pool_.Withdraw(one.replica);
  return found;
}

bool ReplicaRouter::LacksWeights(size_t replica) const {
  const auto lack = lacks_weights_.find(replica);
  return lack != lacks_weights_.end() &&
         lack->second.last - lack->second.first >= kLongLackOfWeights;
}

std::string_view ReplicaRouter::Sickness(size_t replica) const {
  if (!health_.is_listed(replica)) return "";
  if (health_.is_sick(replica)) return health_.sickness(replica);
  return LacksWeights(replica) ? "its puller has not loaded the weights that the others have" : "";
}

bool ReplicaRouter::ShouldMove(TimePoint now, const RoutedRequest& request, size_t from,
                               TimePoint began) const {
  const auto is_better = [&](size_t other) {
    return other != from && StandingOf(now, request, other) < Standing::kSick &&
           (!health_.is_slow(other) || health_.is_sick(from));
  };
  const auto holds_back = [&] {
    return health_.is_slow(from) &&
           2 * (now - began) > health_.LongestOfPeers(now, from).value_or(Duration::max());
  };
  return (health_.is_sick(from) ||
          (request.keeps_tokens && (!health_.is_listed(from) || holds_back()))) &&
         std::ranges::any_of(request.with_weights, is_better);
}

}  // namespace warpsmith
