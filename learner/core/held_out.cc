#include "learner/core/held_out.h"

#include <optional>
#include <utility>

#include "common/base/random.h"

namespace warpsmith {
namespace {

template <typename Words>
uint64_t HashOfWords(uint64_t hash, const Words& words) {
  for (const auto word : words) hash = MixSeed({hash, static_cast<uint32_t>(word)});
  return hash;
}

uint64_t HashOfKernels(const Trajectory& episode) {
  uint64_t hash = HashOfWords(0, episode.task.value());
  for (const TurnView& turn : TurnsOf(episode.steps))
    hash = HashOfWords(hash, CandidateOf(*turn.generation));
  return hash;
}

}  // namespace

void HeldOutSet::TakeFrom(std::vector<TokenSequence>& sequences,
                          std::span<const Trajectory> batch) {
  if (fraction_ == 0) return;
  std::vector<TokenSequence> trained;
  std::optional<size_t> episode;
  bool is_held_out = false, is_new = false;
  for (TokenSequence& sequence : sequences) {
    if (std::exchange(episode, sequence.episode) != sequence.episode) {
      const uint64_t hash =
          batch.empty() ? HashOfWords(0, sequence.Ids()) : HashOfKernels(batch[sequence.episode]);
      is_held_out = Random(hash).Uniform() < fraction_;
      is_new = is_held_out && hashes_.size() < kMaxHeldOutEpisodes && hashes_.insert(hash).second;
    }
    if (is_new) {
      sequence.episode = hashes_.size() - 1;
      kept_.push_back(std::move(sequence));
    } else if (!is_held_out) {
      trained.push_back(std::move(sequence));
    }
  }
  sequences = std::move(trained);
}

}  // namespace warpsmith
