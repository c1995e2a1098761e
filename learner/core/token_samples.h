// Turns a batch of trajectories into the samples that a language model is trained on. Each
// generation is one sample with the ids that its server reported; nothing is tokenized again. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "common/base/result.h"
#include "common/model/trajectory.h"
#include "schema/run.h"

namespace warpsmith {

struct TokenSample {
  std::vector<int32_t> prompt;
  const Generation* generation = nullptr;  // points into the batch
  double advantage = 0;
  bool fresh = false;  // No sample of the batch has newer weights.
};

// A generation without credit (advantages.h) or without its prompt's ids is left out.
// kInvalidInput: the estimator is unknown.
[[nodiscard]] Result<std::vector<TokenSample>> TokenSamples(const Algorithm& algorithm,
                                                            std::span<const Trajectory> batch);

// Returns the mean number of ids in the batch's replies, with or without credit.
double MeanReplyTokens(std::span<const Trajectory> batch);

}  // namespace warpsmith
