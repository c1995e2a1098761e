// The sampler gap is the mean absolute difference between a server's and the training engine's
// log-probabilities of the same tokens, in nats per token.
#pragma once

#include <cstdint>
#include <span>

#include "common/base/result.h"
#include "common/wire/json.h"

namespace warpsmith {

// Returns the lower median of the replies' gaps, so that one spoiled reply does not decide it.
// `computed` is the list `log_probs` of the engine's route /log_probs, and `sampled` holds the
// server's values for all of its replies in order. Returns 0 if there is no token.
[[nodiscard]] double SamplerGap(const nlohmann::json& computed, std::span<const float> sampled);

// Returns the largest gap that rounding can explain, given the engine's reply to /load.
[[nodiscard]] double DefaultMaxSamplerGap(const nlohmann::json& loaded);

// Guards a run whose batches have no sample of the current weights. The gap of older samples also
// holds what training has changed since, so the limit grows with their age, and only several steps
// in a row above it fail the run.
class StaleGapGuard {
 public:
  // A learner step moves a healthy policy by far fewer nats per token than this.
  static constexpr double kAllowancePerStep = 0.1;
  static constexpr int kStepsToFail = 5;

  // Records the gap of a step's newest samples, which were `age` steps old.
  void Record(double gap, uint64_t age, double max_sampler_gap);
  // kInvalidInput: the last kStepsToFail recorded gaps were too large.
  [[nodiscard]] Status Check() const;

 private:
  int steps_above_ = 0;
  double gap_ = 0;
  uint64_t age_ = 0;
};

}  // namespace warpsmith
