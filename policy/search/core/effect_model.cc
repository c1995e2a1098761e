#include "policy/search/core/effect_model.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <string>
#include <utility>

#include "common/base/parse.h"

namespace warpsmith::search {
namespace {

// These are in units of the log speed-up.
constexpr double kLevelDeviation = 1;
constexpr double kInteractionDeviation = 0.06;
// The heuristic is more often right than its neighbors, by this many standard deviations per step.
constexpr double kStepPenalty = 0.2;
// Interactions decorrelate over this many differing decisions.
constexpr double kInteractionLength = 1.5;
// Other tasks' evidence is shrunk as if this much evidence said that there is no effect.
constexpr double kShrinkage = 0.5;
// This share of an effect's variance is specific to a task, whatever other tasks have shown.
constexpr double kTaskSpecificShare = 0.3;

double Dot(const std::vector<double>& a, const std::vector<double>& b) {
  return std::inner_product(a.begin(), a.end(), b.begin(), 0.0);
}

Feature NamedFeature(const std::string& decision, const std::string& step, double share,
                     double sign) {
  std::string kind = decision;
  std::erase_if(kind, [](char c) { return c >= '0' && c <= '9'; });
  const std::hash<std::string> hash;
  return {hash(decision + "=" + step), hash(kind + "=" + step), hash(kind), share, sign};
}

void Toggle(const Feature& feature, Features& features) {
  const auto at = std::ranges::lower_bound(features, feature.id, {}, &Feature::id);
  if (at != features.end() && at->id == feature.id)
    features.erase(at);
  else
    features.insert(at, feature);
}

// Returns whether the decision's values are numbers, or only two.
bool IsOrdered(const fusion::Decision& decision) {
  return decision.values.size() == 2 ||
         std::ranges::all_of(decision.values, [](const std::string& value) {
           return ParseWhole<int64_t>(value).has_value();
         });
}

}  // namespace

void ToggleFeatures(const fusion::Decision& decision, size_t value, Features& features) {
  if (value == decision.heuristic) return;
  const std::vector<std::string>& values = decision.values;
  if (!IsOrdered(decision)) {
    Toggle(NamedFeature(decision.name, values[value], 1, 1), features);
    return;
  }
  const double share = 1 / static_cast<double>(values.size() - 1);
  const double sign = value > decision.heuristic ? 1 : -1;
  for (size_t i = std::min(value, decision.heuristic); i < std::max(value, decision.heuristic); ++i)
    Toggle(NamedFeature(decision.name, values[i] + ">" + values[i + 1], share, sign), features);
}

Features FeaturesOf(std::span<const fusion::Decision> decisions) {
  Features features;
  for (const fusion::Decision& decision : decisions)
    ToggleFeatures(decision, decision.taken, features);
  return features;
}

EffectModel::EffectModel(std::span<const Sample> samples, Prior prior) : prior_(std::move(prior)) {
  for (const Sample& sample : samples)
    offset_ += sample.score / static_cast<double>(samples.size());
  std::vector<double> residuals;
  for (const Sample& sample : samples) {
    Point point = Prepare(sample.features);
    std::vector<double> row;
    for (const Point& earlier : points_) row.push_back(Covariance(point, earlier));
    row = Whiten(std::move(row));
    const double rest = std::max(Covariance(point, point) - Dot(row, row), 0.0);
    row.push_back(std::sqrt(rest + sample.noise * sample.noise));
    cholesky_.push_back(std::move(row));
    residuals.push_back(sample.score - offset_ - point.mean);
    points_.push_back(std::move(point));
  }
  residuals_ = Whiten(std::move(residuals));
}

EffectModel::Point EffectModel::Prepare(const Features& features) const {
  Point point{.features = features};
  for (const Feature& feature : features) {
    const auto [known, whole] = prior_ ? prior_(feature) : Belief();
    const double deviation = whole * std::sqrt(feature.share);
    const double unknown = kShrinkage / (known.weight + kShrinkage);
    point.mean +=
        feature.sign * known.effect / (known.weight + kShrinkage) - kStepPenalty * deviation;
    point.length += feature.share;
    point.deviations.push_back(deviation * std::sqrt(std::lerp(kTaskSpecificShare, 1.0, unknown)));
  }
  return point;
}

double EffectModel::Covariance(const Point& a, const Point& b) {
  double effects = 0;
  double distance = a.length + b.length;
  for (size_t i = 0, j = 0; i < a.features.size() && j < b.features.size();) {
    const Feature& x = a.features[i];
    const Feature& y = b.features[j];
    if (x.id == y.id) {
      effects += x.sign * y.sign * a.deviations[i] * b.deviations[j];
      distance -= 2 * x.sign * y.sign * std::sqrt(x.share * y.share);
    }
    i += x.id <= y.id ? 1 : 0;
    j += y.id <= x.id ? 1 : 0;
  }
  return kLevelDeviation * kLevelDeviation + effects +
         kInteractionDeviation * kInteractionDeviation * std::exp(-distance / kInteractionLength);
}

std::vector<double> EffectModel::Whiten(std::vector<double> vector) const {
  for (size_t i = 0; i < vector.size(); ++i) {
    for (size_t j = 0; j < i; ++j) vector[i] -= cholesky_[i][j] * vector[j];
    vector[i] /= cholesky_[i][i];
  }
  return vector;
}

Prediction EffectModel::Predict(const Features& features) const {
  const Point point = Prepare(features);
  std::vector<double> covariances;
  covariances.reserve(points_.size());
  for (const Point& sampled : points_) covariances.push_back(Covariance(point, sampled));
  covariances = Whiten(std::move(covariances));
  const double variance = Covariance(point, point) - Dot(covariances, covariances);
  return {offset_ + point.mean + Dot(covariances, residuals_), std::sqrt(std::max(variance, 0.0))};
}

double EffectModel::LogLikelihood() const {
  double likelihood = -Dot(residuals_, residuals_) / 2;
  for (const std::vector<double>& row : cholesky_) likelihood -= std::log(row.back());
  return likelihood;
}

Evidence EffectModel::EvidenceOn(const Feature& feature) const {
  const double deviation = Prepare({feature}).deviations[0];
  std::vector<double> covariances;
  for (const Point& sampled : points_) {
    const auto found = std::ranges::find(sampled.features, feature.id, &Feature::id);
    covariances.push_back(found == sampled.features.end() ? 0 : found->sign * deviation);
  }
  covariances = Whiten(std::move(covariances));
  return {deviation * Dot(covariances, residuals_), Dot(covariances, covariances)};
}

}  // namespace warpsmith::search
