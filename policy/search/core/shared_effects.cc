#include "policy/search/core/shared_effects.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>

namespace warpsmith::search {
namespace {

constexpr double kDissimilarWeight = 0.25;
// The bounds keep a few results from closing a parameter, or from making it the only one tried.
constexpr double kLeastDeviation = 0.05;
constexpr double kMostDeviation = 0.45;

void Accumulate(Evidence& total, const Evidence& part, double factor) {
  total.effect += factor * part.effect;
  total.weight += factor * part.weight;
}

Evidence Lookup(const std::map<uint64_t, Evidence>& table, uint64_t key) {
  const auto found = table.find(key);
  return found == table.end() ? Evidence() : found->second;
}

}  // namespace

size_t SharedEffects::AddTask(std::span<const fusion::Decision> decisions) {
  std::string names;
  for (const fusion::Decision& decision : decisions) names += decision.name + " ";
  tasks_.push_back({.structure = std::hash<std::string>()(names)});
  by_structure_.try_emplace(tasks_.back().structure);
  return tasks_.size() - 1;
}

void SharedEffects::Count(const Contributor& task, double sign) {
  for (const auto& [id, evidence] : task.own.by_id)
    Accumulate(by_structure_[task.structure][id], evidence, sign);
  for (const auto& [kind, evidence] : task.own.by_kind) Accumulate(by_kind_[kind], evidence, sign);
  for (const auto& [parameter, evidence] : task.own.squares)
    Accumulate(squares_[parameter], evidence, sign);
}

// This is MacKay's update for automatic relevance determination. The initial deviation has
// weight 1.
double SharedEffects::DeviationOf(const Feature& feature) const {
  const Evidence squares = Lookup(squares_, feature.parameter);
  const double variance =
      (squares.effect + kInitialDeviation * kInitialDeviation) / (squares.weight + 1);
  return std::clamp(std::sqrt(variance), kLeastDeviation, kMostDeviation);
}

void SharedEffects::Publish(size_t task, std::span<const Sample> samples) {
  Contributor& contributor = tasks_.at(task);
  // The fit has no prior means, so that other tasks' evidence does not return to them as new.
  const EffectModel model(
      samples, [&](const Feature& one) { return Belief{.deviation = DeviationOf(one)}; });
  Tables own;
  for (const Sample& sample : samples) {
    for (const Feature& feature : sample.features) {
      if (own.by_id.contains(feature.id)) continue;
      const Evidence evidence = own.by_id[feature.id] = model.EvidenceOn(feature);
      Accumulate(own.by_kind[feature.kind], evidence, 1);
      Accumulate(own.squares[feature.parameter],
                 {evidence.effect * evidence.effect / feature.share, evidence.weight}, 1);
    }
  }
  Count(contributor, -1);
  contributor.own = std::move(own);
  Count(contributor, 1);
}

Belief SharedEffects::PriorFor(size_t task, const Feature& feature) const {
  const Contributor& contributor = tasks_.at(task);
  Evidence prior = Lookup(by_structure_.at(contributor.structure), feature.id);
  Accumulate(prior, Lookup(contributor.own.by_id, feature.id), -1);
  Evidence general = Lookup(by_kind_, feature.kind);
  Accumulate(general, Lookup(contributor.own.by_kind, feature.kind), -1);
  // The cap keeps many dissimilar tasks from outweighing one similar task.
  Accumulate(prior, general, std::min(kDissimilarWeight, 1 / std::max(general.weight, 1.0)));
  return {prior, DeviationOf(feature)};
}

}  // namespace warpsmith::search
