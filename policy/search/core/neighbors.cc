#include "policy/search/core/neighbors.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace warpsmith::search {
namespace {

struct Neighbor {
  Changes changes;
  Features features;
  Prediction prediction;

  // Gives a decision, which has its base's value, another value.
  [[nodiscard]] Neighbor With(const fusion::Decision& decision, size_t value,
                              const EffectModel& model) const {
    Neighbor changed = *this;
    ToggleFeatures(decision, decision.taken, changed.features);
    ToggleFeatures(decision, value, changed.features);
    changed.changes[decision.name] = decision.values[value];
    if (value == decision.heuristic) changed.changes.erase(decision.name);
    changed.prediction = model.Predict(changed.features);
    return changed;
  }
};

struct Improvement {
  const fusion::Decision* decision = nullptr;
  size_t value = 0;
  double mean = 0;
};

void AddNeighbors(const Decisions& decisions, const EffectModel& model,
                  std::vector<Neighbor>& neighbors) {
  Neighbor base{ChangesOf(decisions), FeaturesOf(decisions), {}};
  base.prediction = model.Predict(base.features);
  std::vector<Improvement> improvements;
  for (const fusion::Decision& decision : decisions) {
    Improvement best{&decision, decision.taken, base.prediction.mean};
    // A number may move to any value, because slow values can lie between two fast ones.
    for (size_t value = 0; value < decision.values.size(); ++value) {
      if (value == decision.taken) continue;
      neighbors.push_back(base.With(decision, value, model));
      if (const double mean = neighbors.back().prediction.mean; mean > best.mean)
        best = {&decision, value, mean};
    }
    if (best.value != decision.taken) improvements.push_back(best);
  }
  std::ranges::stable_sort(improvements, std::greater(), &Improvement::mean);
  for (const Improvement& improvement : improvements) {
    base = base.With(*improvement.decision, improvement.value, model);
    neighbors.push_back(base);
  }
}

}  // namespace

Changes ChangesOf(const Decisions& decisions) {
  Changes changes;
  for (const fusion::Decision& decision : decisions)
    if (decision.taken != decision.heuristic)
      changes[decision.name] = decision.values[decision.taken];
  return changes;
}

double UpperBound(const Prediction& prediction, double optimism) {
  return prediction.mean + optimism * prediction.deviation;
}

Ranking RankNeighbors(std::span<const Decisions* const> bases, const EffectModel& model,
                      double optimism) {
  std::vector<Neighbor> neighbors;
  for (const Decisions* base : bases) AddNeighbors(*base, model, neighbors);
  Ranking ranked;
  for (Neighbor& neighbor : neighbors)
    ranked.emplace(UpperBound(neighbor.prediction, optimism), std::move(neighbor.changes));
  return ranked;
}

}  // namespace warpsmith::search
