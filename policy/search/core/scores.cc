#include "policy/search/core/scores.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>

#include "common/model/outcomes/outcome.h"

namespace warpsmith::search {
namespace {

struct NoiseModel {
  double baseline_weight = 0.75;
  double deviation = 0.04;
};

constexpr std::array kBaselineWeights = {0.0, 0.5, 0.75, 1.0};
constexpr std::array kDeviations = {0.02, 0.04, 0.08, 0.16};
// The calibration keeps the default noise model below the first count. The second bounds its cost.
constexpr size_t kLeastCalibrated = 10;
constexpr size_t kMostCalibrated = 64;
// A failure counts as this far below the best score. So does anything slower, which keeps one very
// slow candidate from distorting the fit.
constexpr double kWorstDeficit = 1;
// Effects add up only approximately, so a sample's noise grows by this share of its deficit.
constexpr double kNoisePerDeficit = 0.1;

double ScoreOf(const Timing& timing, const NoiseModel& noise) {
  return noise.baseline_weight * timing.baseline - timing.candidate;
}

std::optional<double> BestScore(std::span<const Observation> observations,
                                const NoiseModel& noise) {
  std::optional<double> best;
  for (const Observation& one : observations)
    if (one.timing) best = std::max(best, std::optional(ScoreOf(*one.timing, noise)));
  return best;
}

std::vector<Sample> SamplesOf(std::span<const Observation> observations, const NoiseModel& noise) {
  const double best = BestScore(observations, noise).value_or(0);
  std::vector<Sample> samples;
  for (const Observation& one : observations) {
    const double deficit =
        one.timing ? std::min(best - ScoreOf(*one.timing, noise), kWorstDeficit) : kWorstDeficit;
    samples.push_back(
        {one.features, best - deficit, std::hypot(noise.deviation, kNoisePerDeficit * deficit)});
  }
  return samples;
}

NoiseModel Calibrate(std::span<const Observation> observations) {
  NoiseModel chosen;
  // Failures and clipped scores carry no information about timing noise.
  const double worst = BestScore(observations, chosen).value_or(0) - kWorstDeficit;
  std::vector<Observation> timed;
  for (const Observation& one : observations.last(std::min(observations.size(), kMostCalibrated)))
    if (one.timing && ScoreOf(*one.timing, chosen) > worst) timed.push_back(one);
  if (timed.size() < kLeastCalibrated) return chosen;
  double highest = -std::numeric_limits<double>::infinity();
  for (const double weight : kBaselineWeights) {
    for (const double deviation : kDeviations) {
      const NoiseModel noise{weight, deviation};
      const double likelihood = EffectModel(SamplesOf(timed, noise), nullptr).LogLikelihood();
      if (likelihood <= highest) continue;
      highest = likelihood;
      chosen = noise;
    }
  }
  return chosen;
}

}  // namespace

std::optional<Timing> TimingOf(const Outcome& outcome) {
  const auto* correct = std::get_if<Correct>(&outcome);
  if (correct == nullptr || !(correct->speedup > 0)) return std::nullopt;
  const std::vector<Measurement> cases = MeasurementsAgainst(*correct, "eager");
  if (cases.empty()) return Timing{.candidate = -std::log(correct->speedup)};
  Timing timing;
  for (const Measurement& one : cases) {
    timing.candidate += std::log(one.candidate_us) / static_cast<double>(cases.size());
    timing.baseline += std::log(one.baseline_us) / static_cast<double>(cases.size());
  }
  return timing;
}

std::vector<Sample> Score(std::span<const Observation> observations) {
  return SamplesOf(observations, Calibrate(observations));
}

}  // namespace warpsmith::search
