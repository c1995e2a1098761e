// The demonstrations on which a supervised run measures its loss without training. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <vector>

#include "learner/core/token_samples.h"

namespace warpsmith {

// The loss is measured on at most this many demonstrations.
constexpr size_t kMaxHeldOutEpisodes = 128;

// A hash of a demonstration's content decides whether it is held out. Duplicates are therefore on
// the same side, as is a demonstration in every epoch, after a restart and with every seed.
class HeldOutSet {
 public:
  explicit HeldOutSet(double fraction) : fraction_(fraction) {}

  // Removes the held-out episodes from `sequences`, which must own their ids, and keeps new ones.
  // `batch` has the episodes of demonstrated kernels, whose prompts vary with their timings. It is
  // empty for conversations.
  void TakeFrom(std::vector<TokenSequence>& sequences, std::span<const Trajectory> batch = {});

  [[nodiscard]] std::span<const TokenSequence> sequences() const { return kept_; }

 private:
  double fraction_;
  std::set<uint64_t> hashes_;
  std::vector<TokenSequence> kept_;
};

}  // namespace warpsmith
