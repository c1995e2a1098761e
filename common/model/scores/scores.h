// The standard scores of a kernel-writing model: pass@k (Chen et al., 2021), and fast_p and the
// geometric mean speed-up (Ouyang et al., 2025). Pure.
//
// A rate is the mean over problems of the problem's own rate, so every problem weighs the same. All
// functions skip problems without a sample. Intervals have 95 % confidence and treat the problems
// as the independent draws, because the samples of one problem are correlated.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "schema/client.h"

namespace warpsmith {

// One answer, or one episode. An infrastructure failure is not a sample.
struct ScoredSample {
  bool compiled = false;
  bool correct = false;
  double speedup = 0;  // It is 0 unless the sample is correct and was timed against the baseline.

  // Adds a turn with this OutcomeName. An episode counts as its best turn.
  void AddTurn(std::string_view outcome, double turn_speedup);
};
using ProblemSamples = std::vector<ScoredSample>;

struct ScoreEstimate {
  double value = 0;
  double low = 0;
  double high = 0;
};

// The values that one problem contributes to a mean.
struct ProblemSum {
  double sum = 0;
  double count = 0;

  void Add(double value) {
    sum += value;
    ++count;
  }
};

// Returns the mean of all values, or nothing without one. The t interval uses the cluster-robust
// variance. With one problem, it is unbounded.
[[nodiscard]] std::optional<ScoreEstimate> ClusteredMean(std::span<const ProblemSum> problems);
// Returns the geometric mean of values whose logarithms were added, with that interval.
[[nodiscard]] std::optional<ScoreEstimate> ClusteredGeometricMean(std::span<const ProblemSum> logs);
// Returns the mean of values from 0 to 1 with a Wilson interval, or nothing without a value. Each
// problem counts as one draw, and problems of unequal size as fewer (Kish's effective sample size).
[[nodiscard]] std::optional<ScoreEstimate> ClusteredRate(std::span<const ProblemSum> problems);

// Returns one entry per task that has a turn which was not masked, and one sample per episode.
[[nodiscard]] std::vector<ProblemSamples> SamplesOfRun(std::span<const EvaluationPoint> points);

// These rates have Wilson intervals, which are conservative with several samples per problem. They
// return nothing if no problem has a sample.
[[nodiscard]] std::optional<ScoreEstimate> CompiledRate(std::span<const ProblemSamples> problems);
// Estimates the chance that one of `k` samples is correct, as 1 - C(n - c, k) / C(n, k). A problem
// with fewer than `k` samples uses all of them, as in KernelBench. pass@1 is the correct rate.
[[nodiscard]] std::optional<ScoreEstimate> PassAtK(std::span<const ProblemSamples> problems,
                                                   size_t k);
// Returns the share of samples that are correct with a speed-up above `p`.
[[nodiscard]] std::optional<ScoreEstimate> FastP(std::span<const ProblemSamples> problems,
                                                 double p);

// Returns the geometric mean over all timed samples, or nothing without one. The t interval uses
// the cluster-robust variance of the logarithms. With one timed problem, it is 0 to infinity.
[[nodiscard]] std::optional<ScoreEstimate> GeometricMeanSpeedup(
    std::span<const ProblemSamples> problems);

// Returns the values of k to report: the customary ones below the largest sample count, and that
// count.
[[nodiscard]] std::vector<size_t> ReportedKs(std::span<const ProblemSamples> problems);

}  // namespace warpsmith
