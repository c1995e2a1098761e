// Chooses the replies that supervised and rejection fine-tuning imitate. Pure.
//
// A turn is kept if its kernel is correct, earns at least `algorithm.min_reward`, and is the
// episode's first correct kernel or 10 % faster than all before it. So first answers, repairs and
// improvements are kept, and turns that only repeat a result are not. The tool calls that led to a
// kept turn are kept with it, except those that failed. This follows the outcome and pattern
// filters of "CUDA Agent", 2026.
#pragma once

#include <span>
#include <vector>

#include "learner/core/advantages.h"

namespace warpsmith {

// Has the shape of EstimateAdvantages's result. A kept turn has the advantage 1.
std::vector<std::vector<TurnCredit>> ChooseImitated(const Algorithm& algorithm,
                                                    std::span<const Trajectory> batch);

}  // namespace warpsmith
