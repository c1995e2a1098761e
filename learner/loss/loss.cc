#include "learner/loss/loss.h"

#include <algorithm>
#include <cmath>

#include "learner/core/ppo.h"

namespace {

warpsmith::PpoTerm CispoTerm(const warpsmith::Algorithm& algorithm,
                             const WarpsmithLossToken& token) {
  warpsmith::PpoTerm term =
      warpsmith::Ppo(algorithm, token.now, token.proximal, token.behaviour, token.advantage);
  term.clipped = term.ratio > 1 + algorithm.clip_high;
  term.slope = term.weight * std::min(term.ratio, 1 + algorithm.clip_high) * token.advantage;
  term.objective = term.slope * token.now;
  return term;
}

// Every token of a reply gets the reply's objective, and the slope by the reply's mean log-ratio.
warpsmith::PpoTerm GspoTerm(const warpsmith::Algorithm& algorithm, const WarpsmithLossReply& reply,
                            double advantage) {
  return warpsmith::Ppo(algorithm, reply.mean_log_ratio, 0, 0, reply.mean_weight * advantage);
}

}  // namespace

WarpsmithLossTotals WarpsmithLoss(const WarpsmithLossSettings* settings,
                                  const WarpsmithLossToken* tokens, std::int64_t count,
                                  WarpsmithLossSlopes* slopes, const WarpsmithLossReply* replies) {
  warpsmith::Algorithm algorithm;
  algorithm.clip_low = settings->clip_low;
  algorithm.clip_high = settings->clip_high;
  algorithm.importance_cap = settings->importance_cap;
  const double share = 1 / static_cast<double>(settings->batch_tokens);

  WarpsmithLossTotals totals{};
  for (std::int64_t i = 0; i < count; ++i) {
    const WarpsmithLossToken& token = tokens[i];
    warpsmith::PpoTerm term;
    double policy_share = share;
    if (settings->likelihood != 0) {
      term = {.objective = token.now, .slope = 1};
    } else if (settings->policy_loss == WarpsmithPolicyLoss::kGspo) {
      term = GspoTerm(algorithm, replies[i], token.advantage);
      policy_share = 1 / (replies[i].tokens * static_cast<double>(settings->batch_replies));
    } else if (settings->policy_loss == WarpsmithPolicyLoss::kCispo) {
      term = CispoTerm(algorithm, token);
    } else {
      term = warpsmith::Ppo(algorithm, token.now, token.proximal, token.behaviour, token.advantage);
    }
    const double k3 = warpsmith::KlSample(token.reference, token.now);
    const double k3_slope = -std::expm1(token.reference - token.now);
    slopes[i] = {.now = policy_share * (settings->kl * k3_slope - term.slope),
                 .entropy = -share * settings->entropy};
    totals.loss += policy_share * (settings->kl * k3 - term.objective) -
                   share * settings->entropy * token.entropy;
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
