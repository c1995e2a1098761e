// The candidates that a climb considers next. Pure.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "generator/fusion/choices.h"
#include "policy/search/core/effect_model.h"

namespace warpsmith::search {

using Decisions = std::vector<fusion::Decision>;
// The values that differ from the heuristic's, by the decision's name. Every other decision keeps
// its default, which may follow from the changed ones.
using Changes = std::map<std::string, std::string>;

Changes ChangesOf(const Decisions& decisions);

// Candidates in descending order of their upper confidence bound, and then of their insertion.
using Ranking = std::multimap<double, Changes, std::greater<>>;

// The bound lies `optimism` standard deviations above the mean.
double UpperBound(const Prediction& prediction, double optimism);

// Returns neighbors of the bases. A neighbor changes one decision, or combines the changes that the
// model expects to help. Its bound assumes that the base's other decisions are still offered.
Ranking RankNeighbors(std::span<const Decisions* const> bases, const EffectModel& model,
                      double optimism);

}  // namespace warpsmith::search
