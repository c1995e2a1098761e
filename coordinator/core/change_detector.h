// Finds the point at which a series of group means changed for the worse. Pure.
//
// The unit of the test is a group, because the turns of a group share a task. Every split of the
// series is a candidate: the part after it reaches to the end, and the part before it begins at any
// earlier point. A candidate is a change if both of these conditions hold.
//
// 1. It is large. The mean after it lies beyond `factor * before + offset`.
// 2. It is significant. The quasi-likelihood ratio test of equal means (Wedderburn, 1974) gives
//
//      deviance / dispersion >= kMinChangeEvidence
//
// A share has the binomial variance function m * (1 - m), and a positive quantity has the gamma
// function m * m. The dispersion is the largest Pearson estimate of the two parts and of the whole
// series. Each estimate includes two imaginary groups of dispersion 1, which is the maximum for a
// share, so that a few similar groups do not pass for precise ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "schema/learner.h"

namespace warpsmith {

// This chi-squared value is 5.5 standard deviations. A single test exceeds it with a probability
// of 2e-8, which leaves room for the many overlapping tests of a long run.
constexpr double kMinChangeEvidence = 30;

enum class SignalScale : uint8_t { kShare, kPositive };

struct ChangeRule {
  SignalScale scale = SignalScale::kShare;
  bool falls = false;  // Otherwise, a higher mean is worse.
  double factor = 1;
  double offset = 0;

  [[nodiscard]] double Bound(double before) const { return (factor * before) + offset; }
  [[nodiscard]] bool IsBeyond(double mean, double bound) const {
    return falls ? mean <= bound : mean >= bound;
  }
};

struct SignalChange {
  size_t first = 0;  // the index at which the changed part begins
  double before = 0;
  double after = 0;
  double evidence = 0;
};

GroupMoments& operator+=(GroupMoments& sum, const GroupMoments& more);
// Returns 0 without a group.
[[nodiscard]] double MeanOfGroups(const GroupMoments& moments);

// Returns the change with the most evidence among those that begin at `earliest` or later.
[[nodiscard]] std::optional<SignalChange> DetectChange(std::span<const GroupMoments> series,
                                                       const ChangeRule& rule, size_t earliest = 0);

}  // namespace warpsmith
