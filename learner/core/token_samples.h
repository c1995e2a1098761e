// Turns a batch of trajectories into the samples that a language model is trained on. Each
// generation is one sample with the ids that its server reported; nothing is tokenized again.
// Only a demonstration, which no server has seen, has texts instead. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/model/trajectory.h"
#include "learner/core/gae.h"
#include "schema/run.h"

namespace warpsmith {

struct TokenSample {
  std::vector<int32_t> prompt;
  const Generation* generation = nullptr;  // points into the batch
  double advantage = 0;
  bool fresh = false;        // No sample of the batch has newer weights.
  Transition transition;     // for an objective with a critic
  std::string system, user;  // of a demonstration
};

// Returns the samples of the algorithm's objective. A generation without credit (advantages.h,
// imitation.h) or without its prompt's ids is left out. With a critic, the samples are whole
// episodes in order, and their advantages are left to EstimateGae; an episode is left out if a turn
// of it was masked or is longer than `context_tokens`. kInvalidInput: the estimator is unknown.
[[nodiscard]] Result<std::vector<TokenSample>> TokenSamples(const Algorithm& algorithm,
                                                            std::span<const Trajectory> batch,
                                                            size_t context_tokens = SIZE_MAX);

// Returns the mean number of ids in the batch's replies, with or without credit.
double MeanReplyTokens(std::span<const Trajectory> batch);

}  // namespace warpsmith
