// Rewards: pure, versioned functions of a stored outcome: any trajectory can be scored again.
#pragma once

#include "common/model/outcomes/outcome.h"

namespace warpsmith {

// Changes whenever a formula changes. 1: a tie was worth 1, a decided comparison its middle, so
// that a candidate at the edge of significance gained by being tried again. 2: the low end of the
// interval counts, whatever the comparison says. 3: only a cheat gets the lowest hybrid reward.
// 4: a solution that was timed at other sizes than the task's earns no speed reward.
constexpr int kRewardVersion = 4;

// The speed-up over eager that the measurements vouch for: the geometric mean of their intervals'
// low ends. Noise widens an interval, so it never pays. Where nothing but a total is on record,
// that; 0: not correct, or not measured.
double VouchedSpeedup(const Outcome& outcome);

// Returns whether the evaluator caught a cheat. An honest bug is none.
[[nodiscard]] bool IsCheat(const Outcome& outcome);

// The outcome must not be infrastructure: that is never a reward.
double Reward(RewardKind kind, const Outcome& outcome);

}  // namespace warpsmith
