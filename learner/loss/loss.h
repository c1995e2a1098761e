// The loss of a language model's reply tokens and its derivatives, as a C function that the
// training engine calls through ctypes (engine/warpsmith_engine/train/loss.py mirrors the structs).
//
//   loss = sum over tokens of (-Ppo().objective + kl * k3 - entropy * H) / batch_tokens
//   k3   = r - 1 - log r with r = exp(reference - now)        estimates KL(now || reference)
//
// H is the entropy of the token's distribution. The divisor is the token count of the whole batch,
// so the results of all micro-batches on all ranks add up to those of the batch. With `likelihood`,
// the objective is `now` instead of PPO's, which gives the cross-entropy of supervised fine-tuning.
//
// Two other objectives can replace PPO's. They use `weight` and `ratio` of learner/core/ppo.h.
//
//   CISPO (MiniMax, "MiniMax-M1", 2025) clips the ratio, but keeps every token's gradient:
//     objective = weight * stop_gradient(min(ratio, 1 + clip_high)) * A * now
//   GSPO (Zheng et al., "Group Sequence Policy Optimization", 2025) clips whole replies:
//     s         = the geometric mean of the ratios of the token's reply
//     objective = weight * min(s * A, clip(s, 1 - clip_low, 1 + clip_high) * A)
//
// GSPO averages its objective and k3 within each reply, and then over the batch's replies.
#pragma once

#include <cstdint>

extern "C" {

enum class WarpsmithPolicyLoss : std::int64_t { kPpo, kGspo, kCispo };

struct WarpsmithLossSettings {
  double clip_low;
  double clip_high;
  double importance_cap;
  double kl;
  double entropy;
  std::int64_t batch_tokens;
  std::int64_t likelihood;          // 0 or 1
  WarpsmithPolicyLoss policy_loss;  // It must be kPpo with `likelihood`.
  std::int64_t batch_replies;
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

// What GSPO needs to know of a token's whole reply, of which a call may get only a part.
struct WarpsmithLossReply {
  double tokens;
  double mean_log_ratio;  // of now - proximal
  double mean_weight;
};

// The derivatives of the loss by one token's `now` and `entropy`.
struct WarpsmithLossSlopes {
  double now;
  double entropy;
};

// The given tokens' part of the loss, and sums over them that are divided by `batch_tokens`.
struct WarpsmithLossTotals {
  double loss;
  double entropy;
  double approx_kl;  // KlSample(now, behaviour)
  double clip_fraction;
  double reference_kl;
};

// Writes `count` slopes and returns the totals. `settings->batch_tokens` must be positive, and the
// clip bounds must not be negative. Non-finite inputs give non-finite outputs. Only GSPO
// reads `replies`, which has an entry for each token. Thread-safe.
[[nodiscard]] __attribute__((visibility("default"))) WarpsmithLossTotals WarpsmithLoss(
    const WarpsmithLossSettings* settings, const WarpsmithLossToken* tokens, std::int64_t count,
    WarpsmithLossSlopes* slopes, const WarpsmithLossReply* replies);

// Returns the critic's loss, the sum of (value - target)^2 / (2 * batch_count), and writes its
// `count` derivatives by the values. `batch_count` must be positive. Thread-safe.
[[nodiscard]] __attribute__((visibility("default"))) double WarpsmithValueLoss(
    const double* values, const double* targets, std::int64_t count, std::int64_t batch_count,
    double* slopes);

}  // extern "C"
