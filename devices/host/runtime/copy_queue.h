// The asynchronous copies that one thread has begun and not yet waited for.
#pragma once

#include <array>
#include <cstdint>

#include "devices/host/runtime/primitives.h"

namespace warpsmith::host {

// The queue is valid in zeroed memory, so only the pages of the queues in use are touched.
class CopyQueue {
 public:
  void Clear() { first_ = end_ = groups_ = 0; }
  void Commit() { ++groups_; }

  // Returns false if the queue is full.
  [[nodiscard]] bool Begin(const warpsmith_copy& copy) {
    if (end_ - first_ == kCapacity) return false;
    entries_[end_++ % kCapacity] = {copy, groups_};
    return true;
  }

  [[nodiscard]] const warpsmith_copy* Finish(uint32_t pending_groups) {
    const Entry& oldest = entries_[first_ % kCapacity];
    if (first_ == end_ || oldest.group + pending_groups >= groups_) return nullptr;
    ++first_;
    return &oldest.copy;
  }

 private:
  struct Entry {
    warpsmith_copy copy;
    uint32_t group;
  };
  static constexpr uint32_t kCapacity = 256;

  uint32_t first_, end_, groups_;
  std::array<Entry, kCapacity> entries_;
};

}  // namespace warpsmith::host
