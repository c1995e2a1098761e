#include "learner/core/relay_chain.h"

#include <algorithm>

namespace warpsmith {
namespace {

constexpr size_t kMaxChainMembers = 4096;
constexpr size_t kMaxRelayAddressBytes = 512;

}  // namespace

RelayAddress RelayChain::SourceFor(TimePoint now, const std::string& attempt,
                                   const RelayReport& report) {
  const RelayAddress& address = report.address;
  if (address.endpoint.empty() ||
      address.endpoint.size() + address.public_key.size() > kMaxRelayAddressBytes)
    return {};
  std::erase_if(members_, [&](const Member& one) {
    return (one.address.endpoint == address.endpoint) != (one.attempt == attempt);
  });
  const uint64_t received_bytes = std::min(report.received_bytes, size_bytes_);
  auto member = std::ranges::find(members_, attempt, &Member::attempt);
  if (member == members_.end()) {
    if (members_.size() >= kMaxChainMembers) return {};
    member = members_.insert(member, Member{.address = address,
                                            .attempt = attempt,
                                            .received_bytes = received_bytes,
                                            .stalled_since = now,
                                            .window_start = now,
                                            .window_start_bytes = received_bytes});
  } else {
    if (!member->source.empty() && report.rejected == member->source)
      member->avoided.insert(member->source);
    RecordProgress(now, *member, received_bytes);
  }
  const Member* source = Predecessor(now, *member);
  RelayAddress assigned = source != nullptr ? source->address : RelayAddress{};
  if (assigned.endpoint != member->source) {
    member->source = assigned.endpoint;
    member->stalled_since = member->window_start = now;
    member->window_start_bytes = member->received_bytes;
  }
  member->reported = now;
  return assigned;
}

const RelayChain::Member* RelayChain::Predecessor(TimePoint now, const Member& member) const {
  if (member.avoided.size() >= kMaxAvoided) return nullptr;
  for (const Member* other = &member; other != members_.data();) {
    --other;
    const bool alive = other->received_bytes == size_bytes_ || now - other->reported < kTimeout;
    if (alive && other->slow_windows < 2 && !member.avoided.contains(other->address.endpoint))
      return other;
  }
  return nullptr;
}

void RelayChain::RecordProgress(TimePoint now, Member& member, uint64_t received_bytes) {
  const bool advanced = received_bytes > member.received_bytes;
  if (advanced) member.received_bytes = received_bytes;
  const auto source = std::ranges::find_if(
      members_, [&](const Member& one) { return one.address.endpoint == member.source; });
  const uint64_t available = source != members_.end() ? source->received_bytes : 0;
  const uint64_t backlog = available - std::min(available, member.received_bytes);
  if (advanced || backlog == 0)
    member.stalled_since = now;
  else if (now - member.stalled_since >= kTimeout)
    member.avoided.insert(member.source);

  const Duration elapsed = now - member.window_start;
  const bool finished = advanced && received_bytes == size_bytes_;
  if (elapsed <= Duration::zero() || (elapsed < kWindow && !finished)) return;
  const uint64_t gained = member.received_bytes - member.window_start_bytes;
  const double rate = static_cast<double>(gained) / std::chrono::duration<double>(elapsed).count();
  best_bytes_per_s_ = std::max(best_bytes_per_s_, rate);
  // Without a backlog, the puller only waits for a slow link earlier in the chain.
  if (backlog > gained && rate < kSlowShare * best_bytes_per_s_ && ++member.slow_windows == 1)
    member.avoided.insert(member.source);
  member.window_start = now;
  member.window_start_bytes = member.received_bytes;
}

}  // namespace warpsmith
