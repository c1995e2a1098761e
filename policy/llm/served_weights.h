// Records which replicas serve one version of a run's weights. Thread-safe.
//
// The threads that push weights write it, and the model client reads it whenever a request for
// that version can start.
#pragma once

#include <cstddef>
#include <mutex>
#include <set>
#include <span>
#include <vector>

#include "common/base/clock.h"
#include "schema/trajectory.h"

namespace warpsmith {

class ServedWeights {
 public:
  explicit ServedWeights(PolicyVersion version) : version_(version) {}

  void Add(TimePoint now, size_t replica) {
    const std::lock_guard lock(mutex_);
    if (since_ == TimePoint()) since_ = now;
    serving_.insert(replica);
  }
  void Remove(size_t replica) {
    const std::lock_guard lock(mutex_);
    serving_.erase(replica);
  }

  [[nodiscard]] const PolicyVersion& version() const { return version_; }
  // Returns when the first replica was added.
  [[nodiscard]] TimePoint since() const {
    const std::lock_guard lock(mutex_);
    return since_;
  }
  // Returns those of `replicas` that serve the weights, in the same order.
  [[nodiscard]] std::vector<size_t> Among(std::span<const size_t> replicas) const {
    const std::lock_guard lock(mutex_);
    std::vector<size_t> serving;
    for (const size_t replica : replicas)
      if (serving_.contains(replica)) serving.push_back(replica);
    return serving;
  }

 private:
  const PolicyVersion version_;
  mutable std::mutex mutex_;  // guards what follows
  std::set<size_t> serving_;
  TimePoint since_{};
};

}  // namespace warpsmith
