// Rewards: pure, versioned functions of a stored outcome: any trajectory can be scored again.
#pragma once

#include "common/model/outcome.h"

namespace warpsmith {

// Changes whenever a formula changes. 1: a tie was worth 1, a decided comparison its middle, so
// that a candidate at the edge of significance gained by being tried again. 2: the low end of the
// interval counts, whatever the comparison says. 3: only a cheat gets the lowest hybrid reward.
constexpr int kRewardVersion = 3;

// The speed-up over eager that the measurements vouch for: the geometric mean of their intervals'
// low ends. Noise widens an interval, so it never pays. Where nothing but a total is on record,
// that; 0: not correct, or not measured.
double VouchedSpeedup(const Outcome& outcome);

// The outcome must not be infrastructure: that is never a reward.
double Reward(RewardKind kind, const Outcome& outcome);

}  // namespace warpsmith
