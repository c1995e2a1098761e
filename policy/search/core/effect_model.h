// Predicts a candidate's log speed-up from the ways in which it departs from the heuristic. Pure.
//
// The model is a Gaussian process (Rasmussen and Williams, 2006, algorithm 2.1). Its covariance is
// a sum of a constant, one effect per feature, and a smaller term for interactions. Every result
// informs all candidates that share a feature with it, which averages out timing noise.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "generator/fusion/choices.h"

namespace warpsmith::search {

// One step away from a decision's default. An ordered decision has a feature for each pair of
// adjacent values, such as 128 and 256 threads, so tasks with different defaults share features.
// Any other decision has one feature per value.
struct Feature {
  uint64_t id = 0;
  uint64_t kind = 0;       // It is equal for "rows0.threads" and "rows1.threads".
  uint64_t parameter = 0;  // It is equal for all steps of "rows0.threads" and "rows1.threads".
  double share = 1;        // The steps of an ordered decision divide its variance among them.
  double sign = 1;         // It is negative for a step down.
};
using Features = std::vector<Feature>;  // Sorted by id.

// Adds the features of one value of a decision, or removes them if they are present.
void ToggleFeatures(const fusion::Decision& decision, size_t value, Features& features);
Features FeaturesOf(std::span<const fusion::Decision> decisions);

struct Sample {
  Features features;
  double score = 0;
  double noise = 0;  // The standard deviation of the score. It is positive.
};

// The knowledge about a feature's effect. The effect's estimate is `effect / weight`.
struct Evidence {
  double effect = 0;
  double weight = 0;  // One task contributes at most 1.
};

// The standard deviation of a whole decision's effect on the log speed-up, before any result.
inline constexpr double kInitialDeviation = 0.3;

struct Belief {
  Evidence evidence;
  double deviation = kInitialDeviation;
};

struct Prediction {
  double mean = 0;
  double deviation = 0;
};

class EffectModel {
 public:
  using Prior = std::function<Belief(const Feature&)>;

  // `prior` returns what the run's tasks have shown. It may be null.
  EffectModel(std::span<const Sample> samples, Prior prior);

  [[nodiscard]] Prediction Predict(const Features& features) const;
  // Returns what the samples add to the prior of a feature.
  [[nodiscard]] Evidence EvidenceOn(const Feature& feature) const;
  // Returns the log marginal likelihood of the samples, up to a constant.
  [[nodiscard]] double LogLikelihood() const;

 private:
  struct Point {
    Features features;
    std::vector<double> deviations;  // The prior's, of each feature's effect.
    double mean = 0;
    double length = 0;  // The sum of the features' shares.
  };

  [[nodiscard]] Point Prepare(const Features& features) const;
  static double Covariance(const Point& a, const Point& b);
  // Multiplies by the inverse of the Cholesky factor.
  [[nodiscard]] std::vector<double> Whiten(std::vector<double> vector) const;

  Prior prior_;
  std::vector<Point> points_;
  double offset_ = 0;
  std::vector<std::vector<double>> cholesky_;  // The lower triangle's rows.
  std::vector<double> residuals_;              // They are whitened.
};

}  // namespace warpsmith::search
