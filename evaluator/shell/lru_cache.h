// A map that is bounded by bytes and evicts the least recently used entry first. Thread-safe.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace warpsmith {

template <typename Value>
class LruCache {
 public:
  explicit LruCache(size_t limit_bytes) : limit_bytes_(limit_bytes) {}

  [[nodiscard]] std::optional<Value> Find(const std::string& key) {
    const std::lock_guard lock(mutex_);
    const auto found = by_key_.find(key);
    if (found == by_key_.end()) return std::nullopt;
    entries_.splice(entries_.begin(), entries_, found->second);
    return found->second->value;
  }

  // Replaces the key's entry. A value that is larger than the whole cache is not kept.
  void Add(const std::string& key, Value value, size_t bytes) {
    const std::lock_guard lock(mutex_);
    if (const auto found = by_key_.find(key); found != by_key_.end()) Erase(found->second);
    if (bytes > limit_bytes_) return;
    entries_.push_front({key, std::move(value), bytes});
    by_key_[key] = entries_.begin();
    bytes_ += bytes;
    while (bytes_ > limit_bytes_) Erase(std::prev(entries_.end()));
  }

  [[nodiscard]] size_t bytes() const {
    const std::lock_guard lock(mutex_);
    return bytes_;
  }

 private:
  struct Entry {
    std::string key;
    Value value;
    size_t bytes = 0;
  };
  using Position = typename std::list<Entry>::iterator;

  void Erase(Position entry) {
    bytes_ -= entry->bytes;
    by_key_.erase(entry->key);
    entries_.erase(entry);
  }

  const size_t limit_bytes_;
  mutable std::mutex mutex_;
  size_t bytes_ = 0;
  std::list<Entry> entries_;  // The most recently used entry comes first.
  std::map<std::string, Position> by_key_;
};

}  // namespace warpsmith
