// Two candidates that were each timed in turns with the same baseline, against each other. Pure.
#pragma once

#include <optional>
#include <string>

#include "schema/outcome.h"

namespace warpsmith {

// How many times as fast the second is, over all cases that both were timed on.
struct Versus {
  double speedup = 0;
  double low = 0;  // 95 % interval
  double high = 0;
  Comparison comparison =
      Comparison::kTie;  // by the rule that candidates and baselines are held to
  double margin = 0;     // The interval must clear 1 by this fraction, or the result is a tie.
};

// The baseline stands between them, so that a machine that is slower for both does no harm.
// Nothing: not both are correct and timed over the same cases by the same kind of device.
std::optional<Versus> Compared(const Evaluation& one, const Evaluation& other);

// Returns "b.cu is faster: 1.120x the speed of a.cu (95 % interval 1.090 to 1.150, noise margin
// 1.0 %)". A tie starts with "tie: " and names the file that measured faster.
std::string Sentence(const Versus& versus, const std::string& one, const std::string& other);

}  // namespace warpsmith
