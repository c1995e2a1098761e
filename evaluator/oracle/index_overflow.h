// Finds 32-bit offsets that overflow at sizes which the host device cannot run in full.
#pragma once

#include "evaluator/oracle/bench.h"

namespace warpsmith {

// If one of the problem's own tensors has over 2^31 - 1 elements, this runs the last block of each
// launch at those sizes, on sparse buffers of zeros. It returns a fault that the same blocks do not
// have at the sizes of the train case.
[[nodiscard]] Ending FindIndexOverflow(Bench& bench, const EvaluateRequest& request,
                                       const AskForRecording& ask);

}  // namespace warpsmith
