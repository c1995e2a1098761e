// Turns the rounds of one timed case into a measurement against a baseline.
#pragma once

#include <cstddef>
#include <vector>

#include "evaluator/oracle/bench.h"
#include "evaluator/oracle/timed_baseline.h"

namespace warpsmith {

// These are the same against every baseline.
struct TimingSamples {
  WorkAmount work;
  double floor_us = 0;
  double fixed_us = 0;  // Each of the candidate's runs is charged this much (empty_call.h).
  std::vector<double> candidate_us, clocks;  // They have one entry per round.
  size_t void_blocks = 0;
  double confidence = 0.95;
  bool coarse = false;             // The candidate is far slower, and got only a few runs.
  bool excuses_candidate = false;  // The candidate's own times cannot invalidate a measurement.
};

[[nodiscard]] Measurement SummarizeTiming(const Bench& bench, const Case& timed,
                                          const NoiseRule& rule, const TimingSamples& samples,
                                          const TimedBaseline& baseline);

}  // namespace warpsmith
