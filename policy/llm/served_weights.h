// Records which replicas serve one version of a run's weights. Thread-safe.
//
// The threads that push weights write it, and the model client reads it whenever a request for
// that version can start.
#pragma once

#include <atomic>
#include <cstddef>
#include <span>
#include <vector>

#include "common/base/clock.h"
#include "schema/trajectory.h"

namespace warpsmith {

class ServedWeights {
 public:
  ServedWeights(PolicyVersion version, size_t replicas) : version_(version), serves_(replicas) {}

  void Add(TimePoint now, size_t replica) {
    TimePoint never{};
    since_.compare_exchange_strong(never, now);
    serves_.at(replica) = true;
  }
  void Remove(size_t replica) { serves_.at(replica) = false; }

  [[nodiscard]] const PolicyVersion& version() const { return version_; }
  // Returns when the first replica was added.
  [[nodiscard]] TimePoint since() const { return since_; }
  // Returns those of `replicas` that serve the weights, in the same order.
  [[nodiscard]] std::vector<size_t> Among(std::span<const size_t> replicas) const {
    std::vector<size_t> serving;
    for (const size_t replica : replicas)
      if (serves_.at(replica)) serving.push_back(replica);
    return serving;
  }

 private:
  const PolicyVersion version_;
  std::vector<std::atomic<bool>> serves_;
  std::atomic<TimePoint> since_{};
};

}  // namespace warpsmith
