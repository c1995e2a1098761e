#include "coordinator/core/submission_room.h"

#include <fmt/format.h>

namespace warpsmith {
namespace {

// What is kept of the smallest one: so their number is bounded, too.
constexpr size_t kLeastBytes = 1024;
constexpr size_t kMostNeeds = 64;

// With keys an address begins with the name of its key, and each command has an address of its own.
std::string OwnerOf(const ClientId& client) {
  const std::string& address = client.value();
  const size_t end = address.find('/');
  return end == std::string::npos ? "" : address.substr(0, end);
}

double Megabytes(size_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

}  // namespace

Status SubmissionRoom::Check(const ClientId& client, size_t bytes,
                             const DeviceFilter& needs) const {
  if (needs_.size() >= kMostNeeds && needs != DeviceFilter{} && !needs_.contains(needs))
    return Fail(
        ErrorCode::kExhausted,
        fmt::format("{} different sets of device needs are in use, which is the limit: submit "
                    "again when some work has ended (warpsmith status), or cancel some",
                    needs_.size()));
  const std::string owner = OwnerOf(client);
  const auto own = of_.find(owner);
  const size_t held = own == of_.end() ? 0 : own->second;
  bytes += kLeastBytes;
  const bool alone = held + bytes > most_bytes_ / 2 && !owner.empty();
  if (!alone && bytes_ + bytes <= most_bytes_) return {};
  return Fail(
      ErrorCode::kExhausted,
      fmt::format(
          "this coordinator holds {:.1f} MB of {} that have not ended, and the limit is {:.1f} MB: "
          "submit it again when some have ended (warpsmith status), or cancel some",
          Megabytes(alone ? held : bytes_), alone ? owner + "'s submissions" : "submissions",
          Megabytes(alone ? most_bytes_ / 2 : most_bytes_)));
}

void SubmissionRoom::Hold(Submitted what, const ClientId& client, size_t bytes,
                          const DeviceFilter& needs) {
  const std::string owner = OwnerOf(client);
  bytes += kLeastBytes;
  const auto [held, fresh] = held_.emplace(what, Held{owner, bytes});
  if (!fresh) return;
  held->second.needs = needs_.try_emplace(needs).first;
  ++held->second.needs->second;
  of_[owner] += bytes;
  bytes_ += bytes;
}

void SubmissionRoom::Release(Submitted what) {
  const auto held = held_.find(what);
  if (held == held_.end()) return;
  const auto& [owner, bytes, needs] = held->second;
  if (--needs->second == 0) needs_.erase(needs);
  const auto own = of_.find(owner);
  own->second -= bytes;
  bytes_ -= bytes;
  if (own->second == 0) of_.erase(own);
  held_.erase(held);
}

}  // namespace warpsmith
