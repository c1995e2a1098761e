// The order that CUDA guarantees between the steps of a recording. Pure.
//
// A step follows the earlier work of its stream, the work before each event that the stream has
// waited for, and the work with which the host has synchronized. Work on the legacy default stream
// also follows all earlier work of blocking streams, and precedes all of their later work. See
// "Stream synchronization behavior" in the CUDA Runtime API.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "schema/recording.h"

namespace warpsmith {

// Steps count from 0 in the order of `AddStep`.
class StreamOrder {
 public:
  // Adds a step after all operations so far.
  void AddStep(uint32_t stream);
  // An operation that only concerns the lifetime of memory has no effect.
  void Apply(const StreamOperation& operation);

  // Returns whether `first` ends before `second` begins. A step precedes itself.
  [[nodiscard]] bool Precedes(size_t first, size_t second) const;
  // Returns the earlier steps that may run at the same time as this one, in ascending order.
  [[nodiscard]] std::vector<size_t> ConcurrentWith(size_t step) const;

  // Returns the number of streams and events.
  [[nodiscard]] size_t handles() const { return streams_.size() + events_.size(); }
  // Returns a bound on the words that the sets of steps take. Ordered steps take one word each.
  [[nodiscard]] size_t stored_words() const { return stored_words_; }

 private:
  // There is one bit per step. The leading words whose bits are all set are only counted.
  struct StepSet {
    size_t full_words = 0;
    std::vector<uint64_t> words;

    [[nodiscard]] size_t size() const { return full_words + words.size(); }
    [[nodiscard]] uint64_t Word(size_t index) const;
  };

  void Unite(StepSet& steps, const StepSet& others);

  // `Begin` returns the steps that precede new work of the stream, and `End` publishes the work.
  StepSet& Begin(uint32_t stream);
  void End(uint32_t stream);

  std::vector<StepSet> preceding_;
  std::map<uint32_t, StepSet> streams_;
  std::map<uint32_t, StepSet> events_;
  std::set<uint32_t> blocking_streams_;
  StepSet on_blocking_streams_;
  StepSet on_any_stream_;
  StepSet synchronized_;
  size_t stored_words_ = 0;
};

}  // namespace warpsmith
