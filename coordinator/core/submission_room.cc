#include "coordinator/core/submission_room.h"

#include <fmt/format.h>

#include <algorithm>

namespace warpsmith {
namespace {

// What is kept of the smallest one: so their number is bounded, too.
constexpr size_t kLeastBytes = 1024;
constexpr size_t kMostNeeds = 64;

// With keys an address begins with the name of its key, and each command has an address of its own.
std::string OwnerOf(const ClientId& client, const Claim& claim) {
  if (!claim.tenant.empty()) return "tenant " + claim.tenant;
  const std::string& address = client.value();
  const size_t end = address.find('/');
  return end == std::string::npos ? "" : address.substr(0, end);
}

double Megabytes(size_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

}  // namespace

Status SubmissionRoom::Check(const ClientId& client, size_t bytes, const Claim& claim) const {
  const std::string owner = OwnerOf(client, claim);
  const Usage nothing{};
  const auto found = owners_.find(owner);
  const Usage& own = found == owners_.end() ? nothing : found->second;
  if (claim.needs != DeviceFilter{} && !total_.needs.contains(claim.needs)) {
    const size_t reserved = claim.tenant.empty() ? 0 : own.needs.size();
    if (total_.needs.size() + reserved >= kMostNeeds)
      return Fail(
          ErrorCode::kExhausted,
          fmt::format("{} different sets of device needs are in use, which is the limit{}: submit "
                      "again when some work has ended (warpsmith status), or cancel some",
                      total_.needs.size(), reserved > 0 ? " for " + owner : ""));
  }
  bytes += kLeastBytes;
  const size_t others = std::min(total_.bytes - own.bytes, most_bytes_);
  const bool is_own_limit = !owner.empty() && others < most_bytes_;
  const size_t held = is_own_limit ? own.bytes : total_.bytes;
  const size_t limit = is_own_limit ? (most_bytes_ - others) / 2 : most_bytes_;
  if (held + bytes <= limit) return {};
  return Fail(
      ErrorCode::kExhausted,
      fmt::format(
          "this coordinator holds {:.1f} MB of {} that have not ended, and the limit is {:.1f} MB: "
          "submit it again when some have ended (warpsmith status), or cancel some",
          Megabytes(held), is_own_limit ? owner + "'s submissions" : "submissions",
          Megabytes(limit)));
}

void SubmissionRoom::Hold(Submitted what, const ClientId& client, size_t bytes,
                          const Claim& claim) {
  const auto [entry, fresh] =
      held_.emplace(what, Held{OwnerOf(client, claim), bytes + kLeastBytes, claim.needs});
  if (!fresh) return;
  const Held& held = entry->second;
  for (Usage* usage : {&total_, &owners_[held.owner]}) {
    usage->bytes += held.bytes;
    ++usage->needs[held.needs];
  }
}

void SubmissionRoom::Release(Submitted what) {
  const auto entry = held_.find(what);
  if (entry == held_.end()) return;
  const Held& held = entry->second;
  const auto own = owners_.find(held.owner);
  for (Usage* usage : {&total_, &own->second}) {
    usage->bytes -= held.bytes;
    if (--usage->needs.at(held.needs) == 0) usage->needs.erase(held.needs);
  }
  if (own->second.bytes == 0) owners_.erase(own);
  held_.erase(entry);
}

}  // namespace warpsmith
