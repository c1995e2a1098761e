#include "learner/loss/loss.h"

#include <cmath>

#include "learner/core/ppo.h"

WarpsmithLossTotals WarpsmithLoss(const WarpsmithLossSettings* settings,
                                  const WarpsmithLossToken* tokens, std::int64_t count,
                                  WarpsmithLossSlopes* slopes) {
  warpsmith::Algorithm algorithm;
  algorithm.clip_low = settings->clip_low;
  algorithm.clip_high = settings->clip_high;
  algorithm.importance_cap = settings->importance_cap;
  const double share = 1 / static_cast<double>(settings->batch_tokens);

  WarpsmithLossTotals totals{};
  for (std::int64_t i = 0; i < count; ++i) {
    const WarpsmithLossToken& token = tokens[i];
    const warpsmith::PpoTerm term = settings->likelihood != 0
                                        ? warpsmith::PpoTerm{.objective = token.now, .slope = 1}
                                        : warpsmith::Ppo(algorithm, token.now, token.proximal,
                                                         token.behaviour, token.advantage);
    const double k3 = warpsmith::KlSample(token.reference, token.now);
    const double k3_slope = -std::expm1(token.reference - token.now);
    slopes[i] = {.now = share * (settings->kl * k3_slope - term.slope),
                 .entropy = -share * settings->entropy};
    totals.loss += share * (settings->kl * k3 - term.objective - settings->entropy * token.entropy);
    totals.entropy += share * token.entropy;
    totals.approx_kl += share * warpsmith::KlSample(token.now, token.behaviour);
    totals.clip_fraction += term.clipped ? share : 0;
    totals.reference_kl += share * k3;
  }
  return totals;
}

double WarpsmithValueLoss(const double* values, const double* targets, std::int64_t count,
                          std::int64_t batch_count, double* slopes) {
  double loss = 0;
  for (std::int64_t i = 0; i < count; ++i) {
    const double error = values[i] - targets[i];
    slopes[i] = error / static_cast<double>(batch_count);
    loss += error * slopes[i] / 2;
  }
  return loss;
}
