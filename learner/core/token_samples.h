// Turns a batch of trajectories into the token sequences that a language model is trained on. Each
// generation is one sample with the ids that its server reported; nothing is tokenized again.
// Samples that extend each other share one sequence, so that each token is computed once. A prompt
// that rewrites earlier ids starts a new sequence. Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/model/episodes/trajectory.h"
#include "learner/core/custom_rewards.h"
#include "learner/core/gae.h"
#include "schema/run.h"

namespace warpsmith {

// One trained reply. Its prompt consists of all earlier ids of its sequence.
struct TokenSample {
  size_t start = 0;
  size_t length = 0;
  std::span<const float> log_probs;  // as sampled; empty for a demonstration
  uint64_t version = 0;              // the step of the oldest weights that sampled it
  // One version sampled all of it, and no other such sample of the batch is newer. A reply that
  // spans an update is never fresh, because its later tokens attended to the old KV cache.
  bool fresh = false;
  double advantage = 0;
  double target = 0;      // of the critic
  Transition transition;  // for an objective with a critic
  size_t turn = 0;        // the index in its episode's SampledTurnsOf

  [[nodiscard]] size_t end() const { return start + length; }
};

struct TokenSequence {
  size_t episode = 0;
  // The ids are the first size() of these pieces, which point into the batch or into `owned`.
  std::vector<std::span<const int32_t>> pieces;
  std::vector<TokenSample> samples;  // in order, and at least one
  std::shared_ptr<const std::vector<int32_t>> owned;

  [[nodiscard]] size_t size() const { return samples.back().end(); }
  [[nodiscard]] std::vector<int32_t> Ids() const;
};

// Returns a sequence that owns its ids.
[[nodiscard]] TokenSequence OwningSequence(size_t episode, std::vector<int32_t> ids,
                                           std::vector<TokenSample> samples);

// Returns the sampled sequences of the algorithm's objective. A generation without credit
// (advantages.h, imitation.h) or without its prompt's ids is not trained. With a critic, the
// samples are whole episodes in order, and their advantages are left to EstimateWithValues; an
// episode with a masked turn is left out. kInvalidInput: the estimator is unknown.
[[nodiscard]] Result<std::vector<TokenSequence>> TokenSequences(
    const Algorithm& algorithm, std::span<const Trajectory> batch,
    std::span<const CustomScores> scores = {});

// A demonstration has texts instead of ids, because no server has seen it.
struct DemonstratedTurn {
  size_t episode = 0;
  std::string system, user, reply;
  size_t turn = 0;  // as in TokenSample
};

// Returns the demonstrations that supervised fine-tuning imitates.
[[nodiscard]] std::vector<DemonstratedTurn> DemonstratedTurns(const Algorithm& algorithm,
                                                              std::span<const Trajectory> batch);

[[nodiscard]] size_t SampleCount(std::span<const TokenSequence> sequences);

// These two remove samples and return their number. A critic needs `whole_episodes`.
size_t DropOverlong(std::vector<TokenSequence>& sequences, size_t context_tokens,
                    bool whole_episodes);
size_t DropEpisodes(std::vector<TokenSequence>& sequences, const std::set<size_t>& episodes);

// Returns the episodes that have an id of at least `vocabulary` in a prompt or a reply.
[[nodiscard]] std::set<size_t> EpisodesWithUnknownTokens(std::span<const TokenSequence> sequences,
                                                         int32_t vocabulary);

// Returns the step of the weights that sampled the fresh samples, if there are any.
[[nodiscard]] std::optional<uint64_t> FreshVersion(std::span<const TokenSequence> sequences);

// Returns the sequences of the first `count` fresh samples, with only those samples.
[[nodiscard]] std::vector<TokenSequence> FirstFresh(std::span<const TokenSequence> sequences,
                                                    size_t count);

// Sets the samples' advantages and targets from the critic's values, one per sample in order.
// Returns the explained variance (gae.h).
double EstimateWithValues(std::span<TokenSequence> sequences, std::span<const double> values,
                          double lambda);

// Returns the mean number of ids in the batch's replies, with or without credit.
double MeanReplyTokens(std::span<const Trajectory> batch);

}  // namespace warpsmith
