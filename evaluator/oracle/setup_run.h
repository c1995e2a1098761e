// Runs a plan's setup steps, which depend only on weights, outside the timed region.
//
// A kernel can reach memory that its arguments do not name. The setup steps therefore run before
// the oracle draws the other inputs, so that they cannot do any of the timed work.
#pragma once

#include <cstdint>

#include "evaluator/oracle/bench.h"

namespace warpsmith {

struct SetupRun {
  Stage stage = Stage::kVerify;
  Duration limit{};
  bool checks_inputs = true;  // The oracle compares digests of the inputs around the run.
};

// The runner must have the set, and the set must hold only its weights (BufferSet::FillWeights).
[[nodiscard]] Ending RunSetupSteps(Bench& bench, BufferSet& set, const SetupRun& setup);

}  // namespace warpsmith
