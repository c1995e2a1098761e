#include "common/net/send_backlog.h"

#include <algorithm>
#include <utility>

namespace warpsmith {
namespace {

constexpr size_t kInAQueue = 192;  // what libzmq keeps for a message beside its bytes
constexpr size_t kLeastWeight = 64 << 10;
constexpr size_t kForEverybody = 1536 << 10;  // a chunk of weights fits

}  // namespace

SendBacklog::Entry::Entry(SendBacklog& backlog, std::string peer, size_t weight)
    : backlog_(backlog), peer_(std::move(peer)), weight_(weight) {
  const std::scoped_lock lock(backlog_.mutex_);
  backlog_.of_peer_[peer_] += weight_;
  backlog_.of_all_ += weight_;
}

SendBacklog::Entry::~Entry() {
  const std::scoped_lock lock(backlog_.mutex_);
  const auto own = backlog_.of_peer_.find(peer_);
  if ((own->second -= weight_) == 0) backlog_.of_peer_.erase(own);
  backlog_.of_all_ -= weight_;
}

bool SendBacklog::HasRoom(const std::string& peer, size_t bytes) const {
  if (of_all_ < std::min(limits_.of_one, limits_.of_all)) return true;
  const std::scoped_lock lock(mutex_);
  const auto found = of_peer_.find(peer);
  const size_t own = found == of_peer_.end() ? 0 : found->second;
  return own < limits_.of_one &&
         (of_all_ < limits_.of_all || own + bytes <= kForEverybody || KeyHasRead(peer));
}

bool SendBacklog::KeyHasRead(const std::string& peer) const {
  const std::string key = peer.substr(0, peer.find('/') + 1);  // none: of all
  size_t waiting = 0;
  for (auto one = of_peer_.lower_bound(key); one != of_peer_.end() && one->first.starts_with(key);
       ++one)
    if ((waiting += one->second) > kForEverybody) return false;
  return true;
}

size_t SendBacklog::Weigh(size_t bytes) {
  const size_t weight = bytes + kInAQueue;
  return lots_.Bits() % kLeastWeight < weight ? std::max(weight, kLeastWeight) : 0;
}

}  // namespace warpsmith
