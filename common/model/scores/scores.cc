#include "common/model/scores/scores.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <map>
#include <utility>

namespace warpsmith {
namespace {

constexpr double kNormalQuantile = 1.959964;  // at 0.975

// Returns the 0.975 quantile of Student's t. Beyond the table, the error is below 0.2 %.
double StudentQuantile(size_t degrees) {
  constexpr std::array kTable = {12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306};
  if (degrees <= kTable.size()) return kTable.at(degrees - 1);
  const auto n = static_cast<double>(degrees);
  return kNormalQuantile + 2.3723 / n + 2.8225 / (n * n);
}

template <typename RateOfProblem>
std::optional<ScoreEstimate> MeanRate(std::span<const ProblemSamples> problems,
                                      const RateOfProblem& rate_of) {
  std::vector<ProblemSum> rates;
  for (const ProblemSamples& samples : problems)
    if (!samples.empty()) rates.push_back({.sum = rate_of(samples), .count = 1});
  return ClusteredRate(rates);
}

ProblemSum TotalOf(std::span<const ProblemSum> problems) {
  ProblemSum all;
  for (const ProblemSum& problem : problems) {
    all.sum += problem.sum;
    all.count += problem.count;
  }
  return all;
}

template <typename Predicate>
std::optional<ScoreEstimate> MeanShare(std::span<const ProblemSamples> problems,
                                       const Predicate& counts) {
  return MeanRate(problems, [&](const ProblemSamples& samples) {
    return static_cast<double>(std::ranges::count_if(samples, counts)) /
           static_cast<double>(samples.size());
  });
}

}  // namespace

std::optional<ScoreEstimate> ClusteredMean(std::span<const ProblemSum> problems) {
  const ProblemSum all = TotalOf(problems);
  if (all.count == 0) return std::nullopt;
  const double mean = all.sum / all.count;
  size_t clusters = 0;
  double squares = 0;
  for (const ProblemSum& problem : problems) {
    if (problem.count > 0) ++clusters;
    squares += std::pow(problem.sum - problem.count * mean, 2);
  }
  double half = std::numeric_limits<double>::infinity();
  if (clusters > 1) {
    const auto n = static_cast<double>(clusters);
    half = StudentQuantile(clusters - 1) * std::sqrt(squares * n / (n - 1)) / all.count;
  }
  return ScoreEstimate{.value = mean, .low = mean - half, .high = mean + half};
}

std::optional<ScoreEstimate> ClusteredGeometricMean(std::span<const ProblemSum> logs) {
  const auto mean = ClusteredMean(logs);
  if (!mean) return std::nullopt;
  return ScoreEstimate{
      .value = std::exp(mean->value), .low = std::exp(mean->low), .high = std::exp(mean->high)};
}

std::optional<ScoreEstimate> ClusteredRate(std::span<const ProblemSum> problems) {
  const ProblemSum all = TotalOf(problems);
  if (all.count == 0) return std::nullopt;
  double squares = 0;
  for (const ProblemSum& problem : problems) squares += problem.count * problem.count;
  const double n = all.count * all.count / squares, rate = all.sum / all.count, hits = rate * n;
  const double z2 = kNormalQuantile * kNormalQuantile;
  const double center = (hits + z2 / 2) / (n + z2);
  const double half = kNormalQuantile * std::sqrt(hits * (1 - rate) + z2 / 4) / (n + z2);
  return ScoreEstimate{.value = rate,
                       .low = std::clamp(center - half, 0.0, rate),
                       .high = std::clamp(center + half, rate, 1.0)};
}

void ScoredSample::AddTurn(std::string_view outcome, double turn_speedup) {
  compiled = compiled || (outcome != "rejected" && outcome != "compile_error");
  if (outcome != "correct") return;
  correct = true;
  speedup = std::max(speedup, turn_speedup);
}

std::vector<ProblemSamples> SamplesOfRun(std::span<const EvaluationPoint> points) {
  std::map<TaskId, std::map<std::pair<GroupId, uint32_t>, ScoredSample>> tasks;
  for (const EvaluationPoint& point : points) {
    if (point.outcome == "infrastructure") continue;
    ScoredSample& sample = tasks[point.task][{point.group, point.episode}];
    if (!point.compile_timeout) sample.AddTurn(point.outcome, point.speedup);
  }
  std::vector<ProblemSamples> problems;
  for (const auto& [task, episodes] : tasks) {
    ProblemSamples& samples = problems.emplace_back();
    for (const auto& [episode, sample] : episodes) samples.push_back(sample);
  }
  return problems;
}

std::optional<ScoreEstimate> CompiledRate(std::span<const ProblemSamples> problems) {
  return MeanShare(problems, &ScoredSample::compiled);
}

std::optional<ScoreEstimate> PassAtK(std::span<const ProblemSamples> problems, size_t k) {
  return MeanRate(problems, [k](const ProblemSamples& samples) {
    const size_t n = samples.size(), drawn = std::min(k, n);
    const auto wrong =
        static_cast<size_t>(std::ranges::count(samples, false, &ScoredSample::correct));
    if (wrong < drawn) return 1.0;
    double all_wrong = 1;
    for (size_t i = 0; i < drawn; ++i)
      all_wrong *= static_cast<double>(wrong - i) / static_cast<double>(n - i);
    return 1 - all_wrong;
  });
}

std::optional<ScoreEstimate> FastP(std::span<const ProblemSamples> problems, double p) {
  return MeanShare(problems, [p](const ScoredSample& one) { return one.speedup > p; });
}

std::optional<ScoreEstimate> GeometricMeanSpeedup(std::span<const ProblemSamples> problems) {
  std::vector<ProblemSum> logs;
  for (const ProblemSamples& samples : problems) {
    ProblemSum& problem = logs.emplace_back();
    for (const ScoredSample& sample : samples)
      if (sample.speedup > 0) problem.Add(std::log(sample.speedup));
  }
  return ClusteredGeometricMean(logs);
}

std::vector<size_t> ReportedKs(std::span<const ProblemSamples> problems) {
  size_t most = 1;
  for (const ProblemSamples& samples : problems) most = std::max(most, samples.size());
  std::vector<size_t> ks;
  for (const size_t k : {1U, 2U, 4U, 5U, 8U, 10U, 16U, 32U, 64U, 100U})
    if (k < most) ks.push_back(k);
  ks.push_back(most);
  return ks;
}

}  // namespace warpsmith
