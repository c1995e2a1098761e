#include "policy/llm/core/replica_health.h"

#include <algorithm>
#include <chrono>
#include <ranges>

namespace warpsmith {
namespace {

using FractionalSeconds = std::chrono::duration<double>;

// A full replica decodes a sequence about half as fast as an empty one, such as a probed one.
constexpr double kSlowFactor = 2, kSickFactor = 4, kProbeFactor = 1.1;
// The long replies of a slower replica hold back every batch, which costs more than this share of
// the cluster's speed.
constexpr double kSickFactorAmongMany = 2.5, kDispensableShare = 0.125;
constexpr size_t kRepliesForPace = 16, kRepliesBesideHalt = 96, kRepliesKept = 128;
constexpr double kOverdueFactor = 2.5;
constexpr std::ptrdiff_t kLeastOverdueRequests = 4;
// A pause of the worker's own process can explain anything shorter.
constexpr Duration kLeastOverdueAge = std::chrono::seconds(5);
constexpr Duration kLeastSlowReply = std::chrono::seconds(1);
constexpr int kMostBlamedRequests = 3, kMostUnansweredPolls = 4;
// Between these limits, probes keep pace with the peers' replies.
constexpr Duration kShortestProbeInterval = std::chrono::milliseconds(250);
constexpr Duration kLongestProbeInterval = std::chrono::seconds(10);
constexpr int kProbesPerLongestReply = 8, kProbesPerLongestHold = 30;

double SecondsIn(Duration duration) { return FractionalSeconds(duration).count(); }

double DecodingSeconds(const TimedReply& reply) {
  return SecondsIn(reply.took) * reply.decoding_share;
}

// Returns the seconds per token of the last replies, if enough of them ended after `since`.
std::optional<double> PaceOf(const std::deque<TimedReply>& replies, TimePoint since = {}) {
  if (replies.size() < kRepliesForPace) return std::nullopt;
  double seconds = 0, tokens = 0;
  size_t count = 0;
  for (const TimedReply& reply : std::views::reverse(replies)) {
    if (count == kRepliesForPace || reply.ended < since) break;
    ++count;
    seconds += DecodingSeconds(reply);
    tokens += static_cast<double>(std::max<int64_t>(reply.tokens, 1));
  }
  return count >= kRepliesForPace / 2 ? std::optional(seconds / tokens) : std::nullopt;
}

}  // namespace

void ReplicaHealth::ReplicaRecord::Add(TimePoint now, const TimedReply& reply) {
  replies.emplace_back(reply).ended = now;
  if (replies.size() > kRepliesKept) replies.pop_front();
}

void ReplicaHealth::SetListed(size_t replica, bool is_listed) {
  replicas_.resize(std::max(replicas_.size(), replica + 1));
  replicas_[replica].is_listed = is_listed;
}

void ReplicaHealth::Started(TimePoint now, size_t replica, uint64_t request) {
  replicas_.at(replica).open[request] = now;
}

void ReplicaHealth::Ended(size_t replica, uint64_t request) {
  replicas_.at(replica).open.erase(request);
}

void ReplicaHealth::Replied(TimePoint now, size_t replica, const TimedReply& reply,
                            std::span<const FailedTry> failed) {
  ReplicaRecord& own = replicas_.at(replica);
  own.last_reply = now;
  own.blamed_requests = own.unanswered_polls = 0;
  own.first_unanswered_poll.reset();
  own.Add(now, reply);
  for (size_t index = 0; index < replicas_.size(); ++index) {
    ReplicaRecord& other = replicas_[index];
    const auto blames = [&](const FailedTry& one) {
      return one.replica == index && other.last_reply < one.began;
    };
    if (std::ranges::any_of(failed, blames)) ++other.blamed_requests;
  }
}

void ReplicaHealth::Moved(TimePoint now, size_t replica, const TimedReply& part) {
  if (is_slow(replica)) replicas_[replica].Add(now, part);
}

void ReplicaHealth::PollStarted(TimePoint now, size_t replica) {
  std::optional<TimePoint>& first = replicas_.at(replica).first_unanswered_poll;
  first = first.value_or(now);
}

void ReplicaHealth::Polled(size_t replica, bool answered) {
  ReplicaRecord& own = replicas_.at(replica);
  own.unanswered_polls = answered ? 0 : own.unanswered_polls + 1;
  if (answered) own.first_unanswered_poll.reset();
}

template <typename Figure>
std::optional<double> ReplicaHealth::OfPeers(size_t replica, const Figure& figure) const {
  std::vector<double> figures;
  for (size_t peer = 0; peer < replicas_.size(); ++peer)
    if (peer != replica && replicas_[peer].works())
      if (const std::optional<double> value = figure(replicas_[peer])) figures.push_back(*value);
  if (figures.empty()) return std::nullopt;
  std::ranges::sort(figures);
  return figures[(figures.size() - 1) / 2];
}

std::optional<double> ReplicaHealth::PaceOfPeers(size_t replica, TimePoint since) const {
  return OfPeers(replica, [&](const ReplicaRecord& peer) { return PaceOf(peer.replies, since); });
}

// The first replies of a run are the short ones, so the peers' open requests count too.
std::optional<Duration> ReplicaHealth::LongestOfPeers(TimePoint now, size_t replica) const {
  const auto longest = OfPeers(replica, [&](const ReplicaRecord& peer) -> std::optional<double> {
    if (peer.replies.size() < kRepliesForPace) return std::nullopt;
    Duration most = std::ranges::max(peer.replies, {}, &TimedReply::took).took;
    for (const auto& [request, began] : peer.open) most = std::max(most, now - began);
    return SecondsIn(most);
  });
  if (!longest) return std::nullopt;
  return std::chrono::duration_cast<Duration>(FractionalSeconds(*longest));
}

std::optional<Duration> ReplicaHealth::OverdueAge(TimePoint now, size_t replica) const {
  const auto longest = LongestOfPeers(now, replica);
  if (!longest) return std::nullopt;
  return std::max(kLeastOverdueAge,
                  std::chrono::duration_cast<Duration>(kOverdueFactor * *longest));
}

Duration ReplicaHealth::ProbeInterval(TimePoint now, size_t replica) const {
  return std::clamp(LongestOfPeers(now, replica).value_or(Duration::max()) / kProbesPerLongestReply,
                    kShortestProbeInterval, kLongestProbeInterval);
}

bool ReplicaHealth::HasPeerRepliedSince(size_t replica, TimePoint time) const {
  return std::ranges::any_of(replicas_, [&](const ReplicaRecord& peer) {
    return &peer != &replicas_[replica] && peer.works() && peer.last_reply > time;
  });
}

bool ReplicaHealth::IsSilent(TimePoint now, size_t replica) const {
  const ReplicaRecord& own = replicas_[replica];
  if (!own.first_unanswered_poll) return false;
  const TimePoint asked = *own.first_unanswered_poll;
  if (own.unanswered_polls >= kMostUnansweredPolls) return HasPeerRepliedSince(replica, asked);
  return now - asked >= kLeastSlowReply && RepliesOfPeersSince(replica, asked) >= kRepliesForPace;
}

double ReplicaHealth::RepliesOfPeersSince(size_t replica, TimePoint time) const {
  const auto count = [&](const ReplicaRecord& peer) -> std::optional<double> {
    return std::ranges::count_if(peer.replies,
                                 [&](const TimedReply& reply) { return reply.ended > time; });
  };
  return OfPeers(replica, count).value_or(0);
}

// A puller that stops during an update leaves its server paused, which still answers polls.
bool ReplicaHealth::IsHalted(TimePoint now, size_t replica) const {
  const ReplicaRecord& own = replicas_[replica];
  if (own.open.size() < kRepliesForPace) return false;
  const TimePoint since = std::max(own.last_reply, std::ranges::min(std::views::values(own.open)));
  return now - since >= kLeastSlowReply &&
         RepliesOfPeersSince(replica, since) >= kRepliesBesideHalt;
}

std::string_view ReplicaHealth::WhySick(TimePoint now, size_t replica, double slowness,
                                        bool replies_keep_tokens) const {
  const ReplicaRecord& own = replicas_[replica];
  if (!HasPeerRepliedSince(replica, TimePoint())) return "";
  if (own.blamed_requests >= kMostBlamedRequests) return "it fails requests that others serve";
  if (IsSilent(now, replica)) return kSilent;
  if (IsHalted(now, replica)) return "it ends no request";
  const auto working = static_cast<double>(std::ranges::count_if(replicas_, &ReplicaRecord::works));
  const double share_of_speed = 1 / (1 + ((working - 1) * slowness));
  if (slowness >= kSickFactor || (!replies_keep_tokens && slowness >= kSickFactorAmongMany &&
                                  share_of_speed <= kDispensableShare))
    return "its replies are far slower than the others'";
  if (const auto age = OverdueAge(now, replica)) {
    const auto overdue =
        std::ranges::count_if(own.open, [&](const auto& one) { return now - one.second > *age; });
    if (overdue >= kLeastOverdueRequests && 2 * overdue >= std::ssize(own.open))
      return "its requests take far longer than any of the others'";
  }
  return "";
}

std::vector<ReplicaHealth::Finding> ReplicaHealth::Review(TimePoint now, bool replies_keep_tokens) {
  std::vector<Finding> found;
  for (size_t replica = 0; replica < replicas_.size(); ++replica) {
    ReplicaRecord& own = replicas_[replica];
    // A replica that drains is still watched, or its requests would wait for it if it hung.
    if (own.is_sick() || (!own.is_listed && own.open.empty())) continue;
    // The whole cluster's pace can change, so the peers' replies must be from the same time.
    const auto pace = PaceOf(own.replies);
    const auto usual =
        pace ? PaceOfPeers(replica, own.replies[own.replies.size() - kRepliesForPace / 2].ended)
             : std::nullopt;
    const bool is_measured = pace && usual && own.replies.back().took >= kLeastSlowReply;
    const double slowness = is_measured ? *pace / *usual : 1;
    own.is_slow = slowness >= kSlowFactor;
    const std::string_view why = WhySick(now, replica, slowness, replies_keep_tokens);
    if (why.empty()) continue;
    const Duration interval = ProbeInterval(now, replica),
                   longest = kProbesPerLongestHold * interval;
    const bool relapses = own.recovered && now - *own.recovered < longest;
    own.hold = relapses ? std::min(2 * own.hold, longest) : interval;
    own.sickness = why;
    own.probe_due = now + own.hold;
    found.push_back({replica, why});
  }
  return found;
}

std::optional<size_t> ReplicaHealth::StartProbe(TimePoint now) {
  for (size_t replica = 0; replica < replicas_.size(); ++replica) {
    ReplicaRecord& own = replicas_[replica];
    if (!own.is_listed || !own.is_sick() || own.probe_began || now < own.probe_due) continue;
    own.probe_began = now;
    return replica;
  }
  return std::nullopt;
}

bool ReplicaHealth::IsProbeOverdue(TimePoint now, size_t replica) const {
  const auto began = replicas_.at(replica).probe_began;
  const auto age = OverdueAge(now, replica);
  return began && age && now - *began > *age;
}

bool ReplicaHealth::ProbeEnded(TimePoint now, size_t replica,
                               const std::optional<TimedReply>& reply) {
  ReplicaRecord& own = replicas_.at(replica);
  own.probe_began.reset();
  own.probe_due = now + ProbeInterval(now, replica);
  if (!reply) return false;
  if (const auto usual = PaceOfPeers(replica); usual && reply->took >= kLeastSlowReply)
    if (DecodingSeconds(*reply) >
        kProbeFactor * *usual * static_cast<double>(std::max<int64_t>(reply->tokens, 1)))
      return false;
  own = {.open = std::move(own.open),
         .last_reply = now,
         .is_listed = own.is_listed,
         .hold = own.hold,
         .recovered = now};
  return true;
}

}  // namespace warpsmith
