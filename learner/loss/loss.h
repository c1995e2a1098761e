// The loss of a language model's reply tokens and its derivatives, as a C function that the
// training engine calls through ctypes (engine/warpsmith_engine/train/loss.py mirrors the structs).
//
//   loss = sum over tokens of (-Ppo().objective + kl * k3 - entropy * H) / batch_tokens
//   k3   = r - 1 - log r with r = exp(reference - now)        estimates KL(now || reference)
//
// H is the entropy of the token's distribution. The divisor is the token count of the whole batch,
// so the results of all micro-batches on all ranks add up to those of the batch. With `likelihood`,
// the objective is `now` instead of PPO's, which gives the cross-entropy of supervised fine-tuning.
#pragma once

#include <cstdint>

extern "C" {

struct WarpsmithLossSettings {
  double clip_low;
  double clip_high;
  double importance_cap;
  double kl;
  double entropy;
  std::int64_t batch_tokens;
  std::int64_t likelihood;  // 0 or 1
};

// One reply token. Log-probabilities and the entropy are in nats.
struct WarpsmithLossToken {
  double now;
  double proximal;
  double behaviour;
  double reference;
  double advantage;
  double entropy;
};

// The derivatives of the loss by one token's `now` and `entropy`.
struct WarpsmithLossSlopes {
  double now;
  double entropy;
};

// Sums over the given tokens, each divided by `batch_tokens`.
struct WarpsmithLossTotals {
  double loss;
  double entropy;
  double approx_kl;  // KlSample(now, behaviour)
  double clip_fraction;
  double reference_kl;
};

// Writes `count` slopes and returns the totals. `settings->batch_tokens` must be positive, and the
// clip bounds must not be negative. Non-finite inputs give non-finite outputs. Thread-safe.
[[nodiscard]] __attribute__((visibility("default"))) WarpsmithLossTotals WarpsmithLoss(
    const WarpsmithLossSettings* settings, const WarpsmithLossToken* tokens, std::int64_t count,
    WarpsmithLossSlopes* slopes);

// Returns the critic's loss, the sum of (value - target)^2 / (2 * batch_count), and writes its
// `count` derivatives by the values. `batch_count` must be positive. Thread-safe.
[[nodiscard]] __attribute__((visibility("default"))) double WarpsmithValueLoss(
    const double* values, const double* targets, std::int64_t count, std::int64_t batch_count,
    double* slopes);

}  // extern "C"
