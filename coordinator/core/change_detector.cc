#include "coordinator/core/change_detector.h"

#include <algorithm>
#include <cmath>

namespace warpsmith {
namespace {

constexpr double kImaginaryGroups = 2;
// Logarithms and divisions take a mean to be at least this far from the end of its range.
constexpr double kSmallestMean = 1e-9;

double InnerMean(SignalScale scale, const GroupMoments& part) {
  const double mean = std::max(MeanOfGroups(part), kSmallestMean);
  return scale == SignalScale::kShare ? std::min(mean, 1 - kSmallestMean) : mean;
}

// Returns what the part adds to the deviance if it gets the mean `common` instead of its own.
double DevianceOfPart(SignalScale scale, const GroupMoments& part, double common) {
  const double own = InnerMean(scale, part);
  const double ratio = own / common;
  const double per_group =
      scale == SignalScale::kShare
          ? (own * std::log(ratio)) + ((1 - own) * std::log((1 - own) / (1 - common)))
          : ratio - 1 - std::log(ratio);
  return 2 * static_cast<double>(part.groups) * per_group;
}

double DispersionOfPart(SignalScale scale, const GroupMoments& part) {
  const double mean = InnerMean(scale, part);
  const double variance = mean * (scale == SignalScale::kShare ? 1 - mean : mean);
  const double squares = std::max(part.sum_of_squares - (MeanOfGroups(part) * part.sum), 0.0);
  return ((squares / variance) + kImaginaryGroups) /
         (static_cast<double>(part.groups) - 1 + kImaginaryGroups);
}

double EvidenceOfChange(SignalScale scale, const GroupMoments& before, const GroupMoments& after,
                        const GroupMoments& whole) {
  GroupMoments both = before;
  both += after;
  const double common = InnerMean(scale, both);
  const double deviance =
      DevianceOfPart(scale, before, common) + DevianceOfPart(scale, after, common);
  return deviance / std::max({DispersionOfPart(scale, before), DispersionOfPart(scale, after),
                              DispersionOfPart(scale, whole)});
}

}  // namespace

GroupMoments& operator+=(GroupMoments& sum, const GroupMoments& more) {
  sum.groups += more.groups;
  sum.sum += more.sum;
  sum.sum_of_squares += more.sum_of_squares;
  return sum;
}

double MeanOfGroups(const GroupMoments& moments) {
  return moments.groups > 0 ? moments.sum / static_cast<double>(moments.groups) : 0;
}

std::optional<SignalChange> DetectChange(std::span<const GroupMoments> series,
                                         const ChangeRule& rule, size_t earliest) {
  GroupMoments whole;
  for (const GroupMoments& part : series) whole += part;
  std::optional<SignalChange> best;
  GroupMoments after;
  for (size_t first = series.size(); first-- > earliest;) {
    if (series[first].groups == 0) continue;
    after += series[first];
    GroupMoments before;
    for (size_t start = first; start-- > 0;) {
      if (series[start].groups == 0) continue;
      before += series[start];
      if (!rule.IsBeyond(MeanOfGroups(after), rule.Bound(MeanOfGroups(before)))) continue;
      const double evidence = EvidenceOfChange(rule.scale, before, after, whole);
      if (evidence >= (best ? best->evidence : kMinChangeEvidence))
        best = {.first = first,
                .before = MeanOfGroups(before),
                .after = MeanOfGroups(after),
                .evidence = evidence};
    }
  }
  return best;
}

}  // namespace warpsmith
