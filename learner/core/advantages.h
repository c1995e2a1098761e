// How much better a turn was than its peers: what a policy gradient multiplies log-probabilities
// with. Pure.
//
// Estimators, by the name in a run's `algorithm.advantage`. For turn t of episode i in a group of
// episodes on one task, with return g and the N episodes whose turn t is trainable:
//
//   trloo         g = the turn's own reward.
//   trloo_to_go   g = the sum of rewards of this turn and later ones.
//
//   advantage = (g_i - mean of the others' g) / max(s, 1e-3),   s = standard deviation of all N
//             = N / (N - 1) * (g_i - mean of all g) / max(s, 1e-3)
//
// Leaving one out keeps the baseline independent of the action it judges: Kool, van Hoof, Welling,
// "Buy 4 REINFORCE samples, get a baseline for free!", 2019; turn by turn: Liu et al., "Dr.
// Kernel", 2026. `trloo` takes a turn's own reward, because an earlier candidate reaches a later
// reward only through what the policy saw; the sum's variance costs more than that credit is worth
// at a few turns. s has two passes over float64 and a floor: a variance by E[x^2] - E[x]^2 leaves a
// residue that makes the advantage of equal rewards huge. A turn whose N < 2 has no peers and no
// advantage.
//
// The estimators for language models use g = the turn's reward plus later ones, discounted by
// `algorithm.discount` per turn (Baronio et al., "Kevin", 2025). They skip peers with equal
// returns, which would contribute no gradient.
//
//   trloo_discounted   advantage = g_i - mean of the others' g. It is not normalized, because in a
//                      group of similar kernels s measures timing noise.
//   grpo               advantage = (g_i - mean of all g) / max(s, 0.1) (Shao et al.,
//   "DeepSeekMath",
//                      2024). The floor keeps timing noise from being scaled up.
//   shuffled           trloo_discounted after the batch's rewards are permuted among its turns. It
//                      is the control that shows what training does without a reward signal.
//   entropic           It weights a group's best returns (entropic.h). A copy of a shown kernel
//   gets
//                      its group's lowest reward, because it would otherwise often be the best.
//
// With `algorithm.episode_reward`, every estimator takes the episode's reward as g in each turn.
// common/model/rewards/episode_reward.h says how cheats and repeated kernels count.
//
// A masked turn is never trained, but the turns before it are. In their returns, the masked turn
// and those that it cut off count with the mean reward of the group's other episodes at that turn.
//
// Before any estimator runs, the learner gives equal kernels equal rewards (shared_rewards.h).
//
// Turns are counted by judged candidates. A generation that calls a tool shares the advantage of
// the candidate that it leads to.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/model/episodes/trajectory.h"
#include "learner/core/custom_rewards.h"
#include "schema/run.h"

namespace warpsmith {

constexpr double kStandardDeviationFloor = 1e-3;

// Whether the turn was judged with a finite reward, and not masked as infrastructure.
bool IsRewardedTurn(const TurnView& turn);
// Whether the policy chose at least one of its ids, and all have a log-probability.
bool HasChoices(const Generation& move);
// Whether a turn can be learned from: it is rewarded, and has choices or is a demonstration.
bool IsTrainable(const TurnView& turn);
// Whether any turn is. Of steps that were left out only their summary is known: rewarded.
bool IsTrainable(const Trajectory& trajectory);

struct TurnCredit {
  bool trainable = false;  // false: leave the turn out
  double advantage = 0;
};

// One entry a trajectory, one a turn (TurnsOf), in the order given. Trajectories of one
// TrajectoryId::group are a group. kInvalidInput: no estimator has this name.
// The advantages in `scores` replace the estimates of their episodes.
Result<std::vector<std::vector<TurnCredit>>> EstimateAdvantages(
    const Algorithm& algorithm, std::span<const Trajectory> batch,
    std::span<const CustomScores> scores = {});

// Returns whether EstimateAdvantages would give a turn of this group an advantage other than 0.
// `group` has an entry for each episode. Under `shuffled`, it judges the rewards before the
// shuffle.
[[nodiscard]] bool HasAdvantage(const Algorithm& algorithm,
                                std::span<const std::vector<TurnScore>> group);

// The names that `algorithm.advantage` may have.
std::vector<std::string_view> EstimatorNames();

}  // namespace warpsmith
